package cache

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// An adapter may answer each call although nothing answers beyond it: it has a
// copy of its own, it asks a cache in between, or each name has its own server.
// The breaker sees no failure then, but the operator must be told.

// oldAnswers notes until when a registry counts as giving answers that are not
// fresh. Without further calls nobody would notice the end of that, so it lapses.
type oldAnswers struct {
	until   atomic.Int64 // cache time
	relayed atomic.Bool  // they come from a cache in between, which itself answers
	newest  atomic.Int64 // cache time of the newest confirmation that an answer has brought; 0: none
	status  atomic.Pointer[badStatus]
}

// noteAge notes whether the entry that a fetch has just made is old already.
func (u *upstream) noteAge(e *entry, r *reply) {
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

// A badStatus is the status with which the last call of an exact source has failed.
type badStatus struct {
	code int
	at   time.Duration
}

// noteStatus notes how a call of an exact source has ended.
func (u *upstream) noteStatus(r *reply) {
	if r.err != nil && r.err.Status != 0 {
		u.old.status.Store(&badStatus{r.err.Status, r.received})
	} else if u.old.status.Load() != nil {
		u.old.status.Store(nil)
	}
}

// beyond returns what is wrong beyond the adapter, or "", and whether that means
// that the registry is down.
func (u *upstream) beyond(now time.Duration) (why string, down bool) {
	if ails := u.ails(); u.can.Replica && ails != "" {
		return ails, true // only the watch of a replica talks to the registry
	}
	if s := u.list.newest.Load(); s != nil && len(s.names) > 0 && u.flaws.unreached(s.names) {
		return "the server of no name can be reached", true
	}
	if s := u.old.status.Load(); s != nil && now-s.at < passingLasts {
		return fmt.Sprintf("the origin has answered the last request with status %d", s.code), false
	}
	if now < time.Duration(u.old.until.Load()) {
		return "its answers are not fresh when they come", !u.old.relayed.Load()
	}
	return "", false
}

// noAnswer reports whether an error says that a server was not reached, or that
// the registry which names the server is down.
func noAnswer(err *registry.UpstreamError) bool {
	_, network := errors.AsType[net.Error](err)
	_, unnamed := errors.AsType[*registry.LookupError](err)
	return network || unnamed || err.Timeout || err.Status >= 502 && err.Status <= 504 || errors.Is(err, io.EOF)
}

// noteFailed notes that the flaw of a name is a failed fetch, and how it failed.
func (f *flaws) noteFailed(name string, err *registry.UpstreamError, foreign bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known, ok := f.byName[name]; ok {
		known.failed, known.unreached = true, noAnswer(err)
		known.passing = err.Harmless || foreign && !known.unreached
		f.byName[name] = known
	}
}

// unreached reports whether that is so for all these names.
func (f *flaws) unreached(names []string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range names {
		if !f.byName[name].unreached {
			return false
		}
	}
	return true
}
