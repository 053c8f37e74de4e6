package outbound

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

type prepaidKey struct{}

// A Prepayment is a context whose first request has had its turn and is counted, as that of a lookup.
type Prepayment struct {
	context.Context
	used atomic.Bool
}

// Prepaid returns a [Prepayment].
func Prepaid(ctx context.Context) context.Context { return &Prepayment{Context: ctx} }

// Value implements [context.Context].
func (p *Prepayment) Value(key any) any {
	if key == (prepaidKey{}) {
		return &p.used
	}
	return p.Context.Value(key)
}

// Pace is [registry.Pace] for code that calls it before every request, whether of a lookup or a watch.
// Only a request without a deadline waits for its turn, because a timeout would count against the source.
func Pace(ctx context.Context) {
	used, prepaid := ctx.Value(prepaidKey{}).(*atomic.Bool)
	switch _, hurried := ctx.Deadline(); {
	case prepaid && !used.Swap(true):
	case prepaid:
		registry.Pace(ctx, 0) // the next call waits instead
	case hurried:
		paceWithin(ctx, 0)
	default:
		registry.Pace(ctx, math.MaxInt64)
	}
}

// paceWithin gives up a turn that does not come in time. The turns of requests
// that nothing slows down would otherwise pile up, and starve the lookups.
func paceWithin(ctx context.Context, patience time.Duration) {
	timed := &lazyTimeout{Context: ctx, deadline: time.Now().Add(patience)}
	defer timed.stop()
	registry.Pace(timed, math.MaxInt64)
}

// Shared is what a proxy shares with the registry that reads from the same servers.
type Shared struct {
	Servers *Servers // nil: the proxy needs a list of its own
	// Pacing returns a context with the registry's rate limiter and counter. nil: it has none.
	Pacing func(ctx context.Context, client netip.Addr) context.Context
	// Ended gets the result of each request, see [Shared.Report]. nil: nobody does.
	Ended func(path string, status int, err error)
	// PingFailed is told of a failed keep-alive or connection, see [Shared.ReportPing]. nil: nobody is.
	PingFailed func()
	// Connected is told of a new connection that works. nil: nobody is.
	Connected func()
}

// ReportPing tells the registry's health of a failed call that no client has asked for.
func (s Shared) ReportPing(err error) {
	if err != nil && s.PingFailed != nil {
		s.PingFailed()
	}
}

// Report tells the registry's health how a request that was passed on has ended: with a
// status, or with an error. One whose client has left says nothing about the server.
func (s Shared) Report(ctx context.Context, path string, resp *http.Response, err error) {
	switch {
	case err == nil:
		s.ReportStatus(path, resp.StatusCode)
	case s.Ended != nil && !errors.Is(context.Cause(ctx), context.Canceled):
		s.Ended(path, 0, err)
	}
}

// ReportStatus is [Shared.Report] for a request that has got a response.
func (s Shared) ReportStatus(path string, status int) {
	if s.Ended != nil {
		s.Ended(path, status, nil)
	}
}

// forwardPatience is below the 3 s after which clients of Nacos give up.
const forwardPatience = 2 * time.Second

// Pace counts a request that a proxy passes on. It refuses none, because the node has no other answer.
// A read waits a while for its turn. A write never waits, since a late heartbeat can end a session.
func (s Shared) Pace(ctx context.Context, client netip.Addr, write bool) {
	if s.Pacing == nil {
		return
	}
	patience := forwardPatience
	if write {
		patience = 0
	} else if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/4)
	}
	paceWithin(s.Pacing(ctx, client), patience)
}
