package cache

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/registry"
)

// This file derives the health of a registry from its breaker, its probes and its
// answers, acts on changes, and describes it for operators.

// reaches reports whether this node can work for others.
func (u *upstream) reaches() bool { return u.unreached() == "" }

// unreached returns why this node does not reach the registry, or "".
func (u *upstream) unreached() string {
	if why := u.lost.Load(); why != nil {
		return *why
	}
	if s := u.breaker.Status(); s.Down() {
		return cmp.Or(clipped(strings.TrimPrefix(s.LastError, "registry "+u.Name+": ")), errBreakerOpen.Error())
	}
	return ""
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
func (ws *watches) loseRegistry(u *upstream, why string) {
	if !u.lost.CompareAndSwap(nil, &why) {
		return
	}
	ws.opts.Logger.Warn("registry lost: other nodes take over if they reach it", "registry", u.Name, "err", why)
	if why != hangsReason { // see judgeWatches
		ws.endWatches(u, func(*watch) bool { return true })
	}
	ws.wakeSettler()
}

func (ws *watches) regainRegistry(u *upstream) {
	if u.lost.Swap(nil) != nil {
		ws.opts.Logger.Info("registry reached again: this node takes its work back", "registry", u.Name)
	}
}

const hangsReason = "it does not answer"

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

func lostReason(err *registry.UpstreamError) string {
	if err.Timeout {
		return hangsReason
	}
	return causeOf(err)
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

// noteRelayed notes whether a leaf's parent has sent a response that only an outage allows it to
// serve. That ends with a response which the origin has confirmed since.
func (u *upstream) noteRelayed(r *reply) {
	a := r.parent
	inOutage := a.RetryIn > 0 || r.received-r.confirmedAt() > a.Revalidate
	switch until := time.Duration(u.old.until.Load()); {
	case a.Stale && inOutage && !r.lapsed:
		u.old.relayed.Store(true)
		u.old.until.Store(int64(r.received + passingLasts))
	case !a.Stale && r.confirmedAt() >= until-passingLasts:
		u.old.until.Store(0)
	}
}

// A failedRequest says how the last request to a mirror's origin has failed. One URL may fail
// alone, so that does not make the origin count as down.
type failedRequest struct {
	status int           // 0: there was no answer
	cause  string        // why there was none
	until  time.Duration // the cache time at which it lapses, because no client may ask again
}

// noteRequest notes how a call of an exact source has ended.
func (u *upstream) noteRequest(r *reply) {
	switch err := r.err; {
	case err != nil && err.Status != 0:
		u.failed.Store(&failedRequest{status: err.Status, until: r.received + passingLasts})
	case err != nil && err.Harmless: // the node has given up, which says nothing about the origin
	case err != nil && !err.NameOnly: // it lasts until a probe has decided whether the origin is down
		u.failed.Store(&failedRequest{cause: causeOf(err), until: r.received + u.policy.Recheck.probeAfter() + passingLasts})
	case u.failed.Load() != nil:
		u.failed.Store(nil)
	}
}

// noteParentsRequest is noteRequest on a leaf. The parent also answers from its cache, so only a
// response that the origin has confirmed since ends a failure.
func (u *upstream) noteParentsRequest(a *ask.Answer, now time.Duration) {
	switch last := u.failed.Load(); {
	case a.Failure == nil:
		if last != nil && a.Confirmed >= last.until-passingLasts {
			u.failed.CompareAndSwap(last, nil)
		}
	case a.Failure.Cause != ask.Failed && a.Failure.Cause != ask.TimedOut: // the parent has not asked
	case a.Failure.Status != 0:
		u.failed.Store(&failedRequest{status: a.Failure.Status, until: now + passingLasts})
	default:
		u.failed.Store(&failedRequest{cause: "the parent has got no response; " + memberSaysWhy, until: now + passingLasts})
	}
}

const memberSaysWhy = "`edgecache status` on a member says why"

// lastFailed returns how the last request has failed, or the zero value if it has not, or long ago.
func (u *upstream) lastFailed(now time.Duration) failedRequest {
	if f := u.failed.Load(); f != nil && now < f.until {
		return *f
	}
	return failedRequest{}
}

// refusal returns an error while the origin of a mirror refuses the credential for all clients.
func (c *core) refusal(u *upstream) error {
	if !u.can.Exact || c.opts.Refusal == nil {
		return nil
	}
	return c.opts.Refusal(u.Name)
}

// backendHealth returns what is wrong behind the adapter, or "", and whether that
// means that the registry is down.
func (c *core) backendHealth(u *upstream, now time.Duration) (why string, down bool) {
	if watchErr := u.watchError(); u.can.Replica && watchErr != "" {
		return watchErr, true // only the watch of a replica talks to the registry
	}
	if s := u.breaker.Status(); u.can.Replica && s.Unheard {
		return clipped(strings.TrimPrefix(s.LastError, "registry "+u.Name+": ")), true
	}
	if s := u.list.newest.Load(); s != nil && len(s.names) > 0 && u.flaws.unreached(s.names) {
		return "the server of no name can be reached", true
	}
	switch last := u.lastFailed(now); {
	case last.status != 0:
		return fmt.Sprintf("the origin has answered the last request with status %d", last.status), false
	case last.cause != "" && u.reaches(): // otherwise it counts as down
		return "the origin has not answered the last request: " + last.cause, false
	}
	if err := c.refusal(u); err != nil && u.reaches() { // an outage may have begun since
		return err.Error(), false
	}
	if now < time.Duration(u.old.until.Load()) {
		why = "its answers are already stale when they arrive"
		if u.heir != nil {
			why += " from the parent; " + memberSaysWhy
		}
		return why, !u.old.relayed.Load()
	}
	return "", false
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

// degraded returns everything that is wrong with the registry, for operators.
func (c *core) degraded(u *upstream, now time.Duration) (reasons []string) {
	say := func(format string, args ...any) {
		reasons = append(reasons, "registry "+u.Name+fmt.Sprintf(format, args...))
	}
	watchErr := u.watchError()
	backendErr, down := c.backendHealth(u, now)
	switch s := u.breaker.Status(); {
	case s.Down() && s.LastSuccess >= 0:
		say(" down %s: %s", (now - s.Streak.Began).Round(time.Second), cmp.Or(watchErr, u.unreached()))
	case s.Down():
		say(" down: %s", cmp.Or(watchErr, u.unreached()))
	case down:
		say(" down: %s", backendErr)
	case backendErr != "":
		say(": %s", backendErr)
	case !u.reaches():
		say(" down: %s", u.unreached())
	case watchErr != "":
		say(": %s", watchErr)
	}
	for _, fault := range u.warm.faults() {
		say(": %s", fault)
	}
	if err := u.crowded(); err != nil {
		say(": %v", err)
	}
	if why := u.fallbackReason(); why != "" {
		say(": %s, so answers are fresh for at most %s", why, u.fallbackTTL())
	}
	switch n, shown := u.flaws.status(); n {
	case 0:
	case 1:
		say(": what cannot be read is left out: %s", shown[0])
	default:
		say(": something of %d services cannot be read; the first: %s", n, shown[0])
	}
	return reasons
}
