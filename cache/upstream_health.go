package cache

import (
	"cmp"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// This file notes what a registry's breaker, probes and answers say of its health, and acts
// on changes. inspect_health.go reports it.

// reaches reports whether this node can work for others.
func (u *upstream) reaches() bool { return u.unreached() == "" }

// unreached returns why this node does not reach the registry, or "".
func (u *upstream) unreached() string { return u.whyUnreached().Text }

// whyUnreached prefers the last call's failure to that of a check, because clients' calls may take all turns of an open breaker.
func (u *upstream) whyUnreached() fault.Reason {
	lost, s := u.lost.Load(), u.breaker.Status()
	callsFail := s.Down() && s.Streak.Failures > 0
	switch {
	case lost == nil && !s.Down():
		return fault.Reason{}
	case lost != nil && !callsFail:
		return *lost
	case lost != nil && s.Streak.TimedOut:
		return hangsReason
	}
	return u.lastFailure(&s)
}

// lastFailure returns the breaker's last error, for a place that names the registry already.
func (u *upstream) lastFailure(s *breaker.Status) fault.Reason {
	text := clipped(strings.TrimPrefix(s.LastError, "registry "+u.Name+": "))
	return fault.Reason{Cause: s.LastCause, Text: cmp.Or(text, errBreakerOpen.Error())}
}

func reasonOf(err *registry.UpstreamError) fault.Reason {
	return fault.Reason{Cause: fault.CauseOf(err), Text: causeOf(err)}
}

// noteState acts on the news that a registry is down or up.
func (ws *watches) noteState(u *upstream) {
	s := u.breaker.Status()
	down := s.Silent()
	if (down || u.lost.Load() != nil) && !u.stall.holds.Load() {
		ws.doubtList(u)
	}
	switch {
	case u.prober.loggedDown.Swap(down) == down:
	case down:
		ws.opts.Logger.Warn("registry down: clients get only what is cached and may still be served; edgecache status says more", "registry", u.Name, "err", s.LastError)
		if mayHang := u.quietLimit(false) < forever; mayHang && !s.Streak.TimedOut { // a watch that is not synced confirms nothing, and keeps its back-off
			ws.endWatches(u, func(w *watch) bool { return w.synced.Load() > 0 })
		}
	default:
		ws.opts.Logger.Info("registry up", "registry", u.Name)
	}
}

// loseRegistry has the other nodes take this one's work.
func (ws *watches) loseRegistry(u *upstream, why fault.Reason) {
	if !u.lost.CompareAndSwap(nil, &why) {
		return
	}
	if why != hangsReason { // see judgeWatches
		ws.endWatches(u, func(*watch) bool { return true })
	}
	ws.wakeSettler()
}

var hangsReason = fault.Reason{Cause: fault.Timeout, Text: "it does not answer"}

// noteStillLost makes the failure of a probe the reason why the registry is lost,
// if it is. The cause may change during an outage.
func (u *upstream) noteStillLost(err *registry.UpstreamError) {
	was := u.lost.Load()
	registryFailed := err != nil && !err.Harmless && !err.NameOnly
	if was == nil || !registryFailed {
		return
	}
	u.lost.CompareAndSwap(was, new(lostReason(err)))
}

func lostReason(err *registry.UpstreamError) fault.Reason {
	if err.Timeout {
		return hangsReason
	}
	return reasonOf(err)
}

// An adapter may answer each call although nothing answers behind it: it has a
// copy of its own, it asks a cache in between, or each name has its own server.
// The breaker sees no failure then, but the operator must be told.

// noteCall tells the breaker how a call has ended. name is "" for the list.
func (u *upstream) noteCall(name string, r *reply) {
	if r.fromOwnCopy() && r.err == nil {
		u.breaker.DoneFromCopy(r.received, name, r.confirmedAt())
		return
	}
	u.breaker.Done(r.received, name, r.err)
}

// oldAnswers notes until when a registry counts as giving answers that are not
// fresh. Without further calls nobody would notice the end of that, so it lapses.
type oldAnswers struct {
	until   atomic.Int64 // cache time
	relayed atomic.Bool  // they come from a cache in between, which itself answers
	newest  atomic.Int64 // cache time of the newest confirmation that an answer has brought; 0: none
}

// noteAge notes whether the entry that a fetch has just made is old already.
func (u *upstream) noteAge(e *entry, r *reply) {
	if r.excluded {
		return
	}
	if !r.copied && !r.learned {
		u.old.newest.Store(max(u.old.newest.Load(), int64(r.confirmedAt()))) // the caller holds the order lock
	}
	switch {
	case r.copied || r.watch != nil || r.learned:
	case e.failure != nil:
		u.old.relayed.Store(r.evidence.Relayed)
		u.old.until.Store(int64(e.nextTry + u.policy.Recheck.Max))
	case !r.aged() || !r.evidence.Relayed: // a cache in between may have old answers for other names only
		u.old.until.Store(0)
	}
}

// noAnswer reports whether an error says that a server was not reached, or that
// the registry which names the server is down.
func noAnswer(err *registry.UpstreamError) bool {
	_, network := errors.AsType[net.Error](err)
	_, unnamed := errors.AsType[*registry.LookupError](err)
	connectionFailed := network || err.Timeout || errors.Is(err, io.EOF)
	gatewayError := err.Status >= 502 && err.Status <= 504
	return connectionFailed || gatewayError || unnamed
}
