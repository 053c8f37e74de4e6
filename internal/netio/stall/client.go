package stall

import (
	"sync"
	"time"
)

const (
	// Overhead is about what a connection in use holds beside its request: a stack, a buffer for the answer, and the like.
	Overhead = 24 << 10

	// grace is how long [Client.WaitLong] does not count a client. It covers a round trip on a bad link.
	grace = time.Second

	// step is how many bytes are progress. A client that sends its request byte by byte stays among the slowest.
	step = 64 << 10
)

// A Client is the account of one connection. One goroutine at a time may use it. A nil Client counts nothing.
type Client struct {
	budget *Budget
	entry  entry
	since  time.Time // of the first wait after the last progress; zero: there was none
	moved  int       // bytes since then

	mu      sync.Mutex // protects the fields below; it comes before the budget's
	counted bool
	holds   func() int // of the present WaitLong; nil: there is none
	began   time.Time  // since, as it was for that call
	timer   *time.Timer
}

// Part returns a further account of the same connection, for one of several things that wait at once. The
// connection is closed if any of its accounts is the slowest. Any goroutine may call Part.
func (c *Client) Part() *Client {
	if c == nil {
		return nil
	}
	return &Client{budget: c.budget, entry: entry{whole: c.entry.owner()}}
}

// Wait counts the client from now until Done, with so many bytes beside the [Overhead]. It is for memory that
// grows as fast as a client can send.
func (c *Client) Wait(bytes int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counted = true
	c.budget.count(&c.entry, c.stalledSince(), Overhead+bytes)
}

// WaitLong is Wait for a call that healthy clients also wait in, by the thousand. It counts the client only
// after a second without progress. From then on, another goroutine asks holds once a second, because changes pile up.
func (c *Client) WaitLong(holds func() int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds, c.began = holds, c.stalledSince()
	if left := grace - time.Since(c.began); c.timer == nil {
		c.timer = time.AfterFunc(left, c.recount)
	} else {
		c.timer.Reset(left)
	}
}

func (c *Client) recount() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds == nil || time.Since(c.began) < grace { // the timer was that of an earlier call
		return
	}
	c.counted = true
	c.budget.count(&c.entry, c.began, Overhead+c.holds())
	c.timer.Reset(grace)
}

func (c *Client) stalledSince() time.Time {
	if c.since.IsZero() {
		c.since = time.Now()
	}
	return c.since
}

// Done ends a wait in which so many bytes were sent or received.
func (c *Client) Done(moved int) {
	if c == nil {
		return
	}
	if c.moved += moved; c.moved >= step {
		c.Restart()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holds != nil {
		c.holds = nil
		c.timer.Stop()
	}
	if c.counted {
		c.counted = false
		c.budget.remove(&c.entry)
	}
}

// Restart forgets how slow the client has been, as for its next request. It takes no lock.
func (c *Client) Restart() {
	if c != nil {
		c.since, c.moved = time.Time{}, 0
	}
}
