package logstore

import (
	"cmp"
	"slices"

	"troupe/partition/logstore/recordlog"
)

// A usage is a file of the record log that may be cleaned, and how many of its bytes are still needed.
type usage struct {
	recordlog.File
	live int64
	// next is where the next file begins, in generation 0. It is 0 in the others, which no start replays.
	next recordlog.Position
	// isDueAfterDrop says that a drop has left much of it waste; see droppedShareMin.
	isDueAfterDrop bool
}

func (u usage) waste() int64 { return u.Bytes - u.live }

func (u usage) wasteShare() float64 { return shareOf(u.File, u.waste()) }

// canWait tells whether a file would soon be free without a copy, since its entries are about to end, and has less than
// the share of waste that is cleaned anyway.
func (u usage) canWait(share float64) bool {
	return u.Base.Generation() == endingGeneration && u.wasteShare() < share
}

func shareOf(f recordlog.File, bytes int64) float64 { return float64(bytes) / float64(max(1, f.Bytes)) }

func sum(files []usage) (live, waste int64) {
	for _, f := range files {
		live, waste = live+f.live, waste+f.waste()
	}
	return live, waste
}

// The share of a file that has to be waste for it to be cleaned, whatever the other files are like.
const (
	// wasteAlways is for what a few rows of the metadata or of groups keep from being freed.
	wasteAlways = 31.0 / 32
	// droppedShareMin counts only what the drop has taken: the file's other data may be about to end by itself.
	droppedShareMin = 1.0 / 8
	// wasteAfterDropOrStart counts all waste. A start knows of no drop, though one may have come just before it.
	wasteAfterDropOrStart = 1.0 / 2
	// wasteWhenFull is small: a node whose disk is full has nothing better to do than to copy.
	wasteWhenFull = 1.0 / 64
)

const (
	// liveOfWaste is how many live bytes there have to be for each byte of waste. Disk use so stays within a quarter
	// above what retention keeps, for which at worst four bytes are copied to free one.
	liveOfWaste = 4
	// wasteMin is more than a copy of the file would have, whose last block is filled up.
	wasteMin = 8 << 10
)

// chooseVictims returns the files that are to be cleaned, in the order in which that pays best: those with a share of
// waste, and as many more as it takes to bring the waste of all within its bound. isUrgent tells that it was not, or
// that somebody waits for space.
func chooseVictims(files []usage, isFull bool) (victims []usage, isUrgent bool) {
	live, waste := sum(files)
	share := wasteAlways
	if isFull {
		share = wasteWhenFull
	}
	isUrgent = isFull || waste*liveOfWaste > live
	files = slices.SortedStableFunc(slices.Values(files), func(a, b usage) int {
		switch {
		case a.canWait(share) == b.canWait(share):
			return cmp.Compare(b.wasteShare(), a.wasteShare())
		case a.canWait(share):
			return 1
		}
		return -1
	})
	for _, f := range files {
		// Of a waste that is over its bound some file has more than its share.
		isWanted := f.isDueAfterDrop || f.wasteShare() >= share ||
			waste*liveOfWaste > live && f.waste()*liveOfWaste > f.live
		if f.live == 0 || f.waste() >= wasteMin && isWanted {
			victims, waste = append(victims, f), waste-f.waste()
			isUrgent = isUrgent || f.isDueAfterDrop
		}
	}
	return victims, isUrgent
}
