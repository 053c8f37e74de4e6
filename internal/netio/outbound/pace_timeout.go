package outbound

import (
	"context"
	"sync"
	"time"
)

// A lazyTimeout is a context with a deadline that has no timer until somebody waits for it. Most
// mirrors have no rate, so none of their requests does.
type lazyTimeout struct {
	context.Context
	deadline time.Time

	begin  sync.Once
	timed  context.Context
	cancel context.CancelFunc // nil: there is no timer
}

func (c *lazyTimeout) started() context.Context {
	c.begin.Do(func() { c.timed, c.cancel = context.WithDeadline(c.Context, c.deadline) })
	return c.timed
}

func (c *lazyTimeout) Deadline() (time.Time, bool) { return c.started().Deadline() }
func (c *lazyTimeout) Done() <-chan struct{}       { return c.started().Done() }

func (c *lazyTimeout) Err() error {
	if c.Context.Err() == nil && time.Until(c.deadline) > 0 {
		return nil
	}
	return c.started().Err()
}

// stop releases the timer. Nobody may use the context afterwards.
func (c *lazyTimeout) stop() {
	if c.cancel != nil {
		c.cancel()
	}
}
