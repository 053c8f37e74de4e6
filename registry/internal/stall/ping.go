// Package stall tells a server that stands still from a connection that is dead. It is for
// connections with subscriptions, whose replacement has to read everything again.
package stall

import (
	"context"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	// maxSilence outlasts a stall of 8 s.
	maxSilence = 9 * time.Second
	// grace is how much later than a new connection the old one may answer when a server wakes up.
	grace = time.Second
)

// A Ping asks for a sign of life over a connection.
type Ping struct {
	Timeout time.Duration
	Ask     func(context.Context) error
	// Probe returns nil if a server answers over a new connection.
	Probe func(context.Context) error
	// Overdue is called after Timeout, from another goroutine and before Run returns.
	Overdue func()
}

// Run returns the result of Ask. That may take longer than Timeout while no new connection gets
// an answer either. If Run gives up, it returns [context.DeadlineExceeded].
func (p Ping) Run(ctx context.Context) error {
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	helpers.Go(func() {
		if retry.Sleep(ctx, p.Timeout) == nil {
			p.Overdue()
		}
	})
	helpers.Go(func() {
		p.awaitOtherAnswer(ctx)
		end(context.DeadlineExceeded)
	})
	err := p.Ask(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// awaitOtherAnswer begins early, so that a dead connection costs no more than Timeout.
// It returns after maxSilence at the latest.
func (p Ping) awaitOtherAnswer(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxSilence)
	defer cancel()
	answered := false
	for pause := p.Timeout - grace; retry.Sleep(ctx, pause) == nil && !answered; pause = grace {
		answered = p.Probe(ctx) == nil
	}
}
