package actors

import (
	"slices"
	"sync"
)

// Credits are the bytes that something may take on a node together. A caller that begins something that takes bytes
// waits until any are left, and then takes what it needs, even where that is more than is left, as in KIP-72: half a
// request can't wait for another half, and a large one begins too. Until enough is given back nobody else begins.
// Credits are safe for use by many goroutines; Await blocks, so no actor calls it.
type Credits struct {
	limit int64

	mu      sync.Mutex
	short   func()
	used    int64
	waiting []*beginner // in the order in which they came
}

// A beginner waits for credits.
type beginner struct {
	bytes int
	begun chan struct{} // closed when the bytes are taken for it
}

// NewCredits returns so many bytes; below zero there is no limit.
func NewCredits(limit int64) *Credits { return &Credits{limit: limit} }

// OnShort has f called, from any goroutine, whenever somebody has to wait.
func (c *Credits) OnShort(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.short = f
}

// Await waits until any bytes are left, and takes n. It returns false, and has taken none, where over is closed before
// that; nil never is.
func (c *Credits) Await(n int, over <-chan struct{}) bool {
	c.mu.Lock()
	if !c.isShort() {
		c.used += int64(n)
		c.mu.Unlock()
		return true
	}
	b := &beginner{n, make(chan struct{})}
	c.waiting = append(c.waiting, b)
	if c.short != nil {
		go c.short() // it may ask for what is used
	}
	c.mu.Unlock()
	select {
	case <-b.begun:
		return true
	case <-over:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.waiting, b)
	if i < 0 {
		return true // both happened
	}
	c.waiting = slices.Delete(c.waiting, i, i+1)
	return false
}

// TryTake takes n bytes if any are left, and tells whether it did.
func (c *Credits) TryTake(n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isShort() {
		return false
	}
	c.used += int64(n)
	return true
}

// Take takes n bytes at once.
func (c *Credits) Take(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used += int64(n)
}

// Give gives n bytes back.
func (c *Credits) Give(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used -= int64(n)
	for len(c.waiting) > 0 && !c.isShort() {
		b := c.waiting[0]
		c.waiting = slices.Delete(c.waiting, 0, 1)
		c.used += int64(b.bytes)
		close(b.begun)
	}
}

// IsShort tells whether nothing is left.
func (c *Credits) IsShort() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isShort()
}

func (c *Credits) isShort() bool { return c.limit >= 0 && c.used >= max(c.limit, 1) }

// Used is the number of bytes that are taken now.
func (c *Credits) Used() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used
}
