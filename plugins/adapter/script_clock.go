package adapter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// A clock is the time of a guest that talks to a script. It stands while the guest runs.
// When the guest waits, it jumps to the next thing that happens. All times are Unix ms.
type clock struct {
	program *guest.Program
	open    []*dialogue // in the order in which they began
	late    *dialogue   // ends when the answer to the last request begins; nil: at once
	polling bool        // a read must not wait
	stalled error       // why the dialogues were silent in the last wait of this call; nil: they were not

	ctx    context.Context // of the call under way
	end    int64           // of that call
	expire func()          // ends ctx
}

const never = math.MaxInt64

func (c *clock) now() int64 { return c.program.Now() }

// left returns how much time the call has left.
func (c *clock) left() time.Duration { return time.Duration(c.end-c.now()) * time.Millisecond }

// Poll implements [descriptor.Script].
func (c *clock) Poll(stream io.Reader, b []byte) (int, error) {
	c.polling = true
	defer func() { c.polling = false }()
	return stream.Read(b)
}

// atOnce calls read, whose reads do not wait. The clock may be nil.
func (c *clock) atOnce(read func() bool) bool {
	if c != nil {
		c.polling = true
		defer func() { c.polling = false }()
	}
	return read()
}

// delay returns a function that reports whether the answer has come which the fixture has
// just given to a transfer. The clock may be nil.
func (c *clock) delay(t *transfer) (come func() bool) {
	if c == nil || c.late == nil {
		return func() bool { return true }
	}
	d := c.late
	if c.late = nil; t.timeout > 0 {
		d.limit = c.now() + t.timeout.Milliseconds()
	}
	return func() bool {
		if !d.ready() && t.ctx.Err() == nil {
			return false
		}
		if !errors.Is(d.err, io.EOF) {
			t.fail(&httpError{guest.CodeTimeout, fmt.Errorf("%s: %w", d.name, context.DeadlineExceeded)})
		}
		return d.Close() == nil
	}
}

// sit waits for the answer of [clock.delay].
func (c *clock) sit(t *transfer) {
	if c != nil && c.late != nil {
		come := c.delay(t)
		if c.Wait(c.ctx, math.MaxInt64, come) != nil {
			come() // it fails the transfer
		}
	}
}

// Wait implements [descriptor.Script].
func (c *clock) Wait(ctx context.Context, patience time.Duration, ready func() bool) error {
	for until := c.now() + patience.Milliseconds(); !ready() && c.now() < until; {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		to := until
		c.stalled = nil
		for _, d := range c.open {
			c.stalled = errors.Join(c.stalled, d.awaits())
			if at := d.next(); at > c.now() {
				to = min(to, at)
			}
		}
		if c.program.Stand(min(to, c.end)); to > c.end {
			c.expire()
		}
	}
	return nil
}
