package registry

import (
	"context"
	"time"
)

type paceKey struct{}

// A Pacer does the work of [Pace] for one registry.
type Pacer interface {
	Pace(ctx context.Context, timeout time.Duration)
}

type pacerFunc func(ctx context.Context, timeout time.Duration)

func (f pacerFunc) Pace(ctx context.Context, timeout time.Duration) { f(ctx, timeout) }

// Pacing returns a context for a call of a source, in which [Pace] calls pace.
func Pacing(ctx context.Context, pace func(ctx context.Context, timeout time.Duration)) context.Context {
	return context.WithValue(ctx, paceKey{}, pacerFunc(pace))
}

// Pace counts a request against the registry's rate, and among its calls. The engine
// counts a lookup or a list as one request, so a source calls Pace only before further
// ones, and before those of a watch.
//
// Pace returns when the request's turn has come, after timeout, or when ctx ends. A
// request that goes ahead of its turn still uses it up, so that later ones wait longer.
func Pace(ctx context.Context, timeout time.Duration) {
	if pacer, ok := ctx.Value(paceKey{}).(Pacer); ok {
		pacer.Pace(ctx, timeout)
	}
}
