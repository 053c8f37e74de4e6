// Package stall tells a server that stands still from a connection that is dead. It is for
// connections with subscriptions, whose replacement has to read everything again.
package stall

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
)

// ErrOverdue is the trouble of a feed while it waits for a server. Other members know it by its text.
var ErrOverdue = fault.Mark(fault.Timeout, errors.New("the server does not answer, so changes may be late"))

const (
	// maxSilence outlasts a stall of 8 s.
	maxSilence = 9 * time.Second
	// Grace is how much later than a new connection the old one may answer when a server wakes up.
	Grace = time.Second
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
	for pause := p.Timeout - Grace; retry.Sleep(ctx, pause) == nil && !answered; pause = Grace {
		answered = p.Probe(ctx) == nil
	}
}
