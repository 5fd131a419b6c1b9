package sim

import (
	"encoding/binary"
	"fmt"
	"strings"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// simStates compare replicas by their whole state after the same entry. They take it from the checkpoints that replicas
// note for themselves.
type simStates struct {
	s     *simulation
	after map[simEntryAt]simState
	// newest is the last entry that any replica of a partition was handed. A state that came with a snapshot says in
	// part what the sender's newest one does, and is compared from there on: see since.
	newest map[kafka.PartitionNumber]consensus.Index
	since  map[simCopy]consensus.Index
}

// A simEntryAt is an entry of a partition, and a simCopy is a partition on a disk.
type (
	simEntryAt struct {
		number kafka.PartitionNumber
		index  consensus.Index
	}
	simCopy struct {
		number kafka.PartitionNumber
		store  string
	}
)

// A simState is what a state says, whose it is, and where the log begins. That is empty where there is a snapshot of a
// machine's rows: the log of a replica that was sent one begins where the rows end.
type simState struct{ node, says, begins string }

func newSimStates(s *simulation) simStates {
	return simStates{
		s: s, after: map[simEntryAt]simState{},
		newest: map[kafka.PartitionNumber]consensus.Index{}, since: map[simCopy]consensus.Index{},
	}
}

// written notes what a replica was handed to write.
func (x *simStates) written(n *simNode, w *partition.Write) {
	if last := len(w.Entries) - 1; last >= 0 {
		x.newest[w.Partition] = max(x.newest[w.Partition], w.Entries[last].Index)
	}
	if w.Reset {
		x.since[simCopy{w.Partition, n.storeID()}] = x.newest[w.Partition]
	}
}

// noted compares a checkpoint with those that others have noted after the same entry.
func (x *simStates) noted(n *simNode, p kafka.PartitionNumber, state []byte) {
	if x.s.operator != nil { // what was given up has the same indexes
		return
	}
	index, says, begins, err := readState(state)
	if err != nil {
		x.s.errorf("node %d, partition %d: %v", n.id, p, err)
		return
	}
	if index < x.since[simCopy{p, n.storeID()}] {
		return
	}
	at, node := simEntryAt{p, index}, fmt.Sprint("node ", n.id)
	other, known := x.after[at]
	if !known {
		x.after[at] = simState{node, says, begins}
		return
	}
	if other.says != says || other.begins != begins && other.begins != "" && begins != "" {
		x.s.errorf("after entry %d of partition %d the state on %s is\n%s\n%s\nand on %s it was\n%s\n%s",
			index, p, node, says, begins, other.node, other.says, other.begins)
	}
	if other.node != node {
		x.s.result.compared++
	}
}

// readState reads what a partition's state says that all replicas have in common, in the form that partition/encode.go
// gives it, and where the log begins, with its epochs. Where segments begin and what a snapshot holds is for each
// replica to decide.
func readState(b []byte) (index consensus.Index, says, begins string, err error) {
	const format = 6
	if len(b) == 0 || b[0] != format {
		return 0, "", "", fmt.Errorf("a checkpoint has another form than %d, which this simulation can read", format)
	}
	b = b[1:]
	get := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			err = fmt.Errorf("a checkpoint can't be read")
			b = nil
			return 0
		}
		b = b[n:]
		return v
	}
	signed := func() int64 {
		v := get()
		return int64(v>>1) ^ -int64(v&1)
	}
	var out, log strings.Builder
	index = consensus.Index(get())
	high, start := signed(), signed()
	fmt.Fprintf(&out, "high watermark %d, last append time %d", high, get())
	fmt.Fprintf(&log, "log start %d, epochs", start)
	for n := get(); n > 0; n-- { // terms: a replica knows them from its own log's beginning on
		get()
		get()
	}
	for n := get(); n > 0; n-- {
		fmt.Fprintf(&log, " %d from %d", get(), signed())
	}
	for n := get(); n > 0; n-- { // segments
		signed()
		get()
		get()
		signed()
		signed()
		signed()
	}
	for range 6 { // not used any more
		get()
	}
	for n := get(); n > 0; n-- {
		fmt.Fprintf(&out, "\nproducer %d in epoch %d", get(), signed())
		for m := get(); m > 0; m-- {
			fmt.Fprintf(&out, ", %d to %d at %d, %d", get(), get(), signed(), signed())
		}
		signed() // its last timestamp, which a snapshot lacks where the sender does not know the feature level yet
		if get() == 1 {
			fmt.Fprintf(&out, ", open from %d", signed())
		}
		if get() == 1 {
			fmt.Fprintf(&out, ", transaction %d has ended in coordinator epoch %d", get(), signed())
		}
	}
	out.WriteString("\nvoters, learners, outgoing, learners next")
	for range 4 {
		n := get()
		ids := []uint64{}
		for ; n > 0; n-- {
			ids = append(ids, get())
		}
		fmt.Fprintf(&out, " %d", ids)
	}
	fmt.Fprintf(&out, ", auto leave %d, from entry %d", get(), get())
	rows := signed()
	get() // the print of what was before the log, which begins where each replica decides
	get() // the entry that the rows are from
	if err == nil && len(b) > 0 {
		err = fmt.Errorf("a checkpoint has %d bytes that this simulation can't read", len(b))
	}
	if rows > 0 {
		return index, out.String(), "", err
	}
	return index, out.String(), log.String(), err
}
