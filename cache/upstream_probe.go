package cache

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// The breaker cannot tell whether a registry answers: it needs failures of several
// names, and a watch may be silent for minutes. So the node finds out by itself,
// with one probe at a time.

const (
	// While no call succeeds after a failure, the node probes at this pace.
	silentAfter = 2 * time.Second
	// A node with peers must hand its work over within seconds. It checks the
	// registry after each failure, and at this pace while it watches or has lost it.
	checkEvery = 3 * time.Second
	// A node without peers checks a registry that it watches and has not heard of for
	// so long. Consul and etcd give signs of life more often, and so get no checks.
	quietFor = 12 * time.Second
	// The registry does not answer when checks have failed so often in a row. A node
	// with peers also takes it for lost when they have brought no answer for so long.
	lostAfterChecks = 2
	lostAfter       = 4 * time.Second
	// probedNames is how many names the probes take turns with, because the
	// server of one name may be down alone.
	probedNames = 4
	anyName     = "edgecache-check" // for a registry of which no name is known
)

// A prober decides when to probe one registry, and what the result means.
type prober struct {
	loggedDown atomic.Bool // the log says that the registry is down
	loggedLost atomic.Bool // the log says that other nodes take over
	pingFailed atomic.Bool // a check is wanted, see [Cache.PingFailed]
	connected  atomic.Bool // see [Cache.Connected]

	mu       sync.Mutex // protects the fields below
	names    []string   // names for which there was an answer lately
	busy     bool
	last     time.Duration // when the last probe ended, plus the pause that the registry asked for
	doubted  time.Duration // when the first probe since the last success began; 0: there is none
	took     time.Duration // how long the last successful probe took
	decided  time.Duration // when the last decisive probe ended
	prompted time.Duration // when a new connection last prompted a check
	fails    int           // checks in a row
	failures uint64        // those that the breaker had counted when the last probe ended
}

// A probe is a call that shows whether a registry answers. Unless it is decisive,
// it is a check, which no cache in between may answer.
type probe struct {
	name     string // "": the list of names
	decisive bool   // other calls have failed before, so the registry is down if this one fails too
	shared   bool   // peers can take over the work for the registry
}

// PingFailed reports that a connection to a registry has ended or misses its keep-alive, or that none
// could be opened. One connection may fail alone, so the node checks the registry with a lookup. Pings
// that work are not reported, because they say nothing about lookups.
func (c *Cache) PingFailed(registryName string) {
	u := c.ups.Load().byName[registryName]
	if u != nil && !u.prober.pingFailed.Swap(true) {
		c.watches.wakeSettler()
	}
}

// Connected reports that a new connection to a registry works. If the registry is down, the node checks
// it without the usual pause. It does so once per outage, because connections may work while lookups fail.
func (c *Cache) Connected(registryName string) {
	u := c.ups.Load().byName[registryName]
	if u == nil {
		return
	}
	inDoubt := u.prober.waitsSince(forever) || !u.reaches()
	if inDoubt && !u.prober.connected.Swap(true) {
		c.watches.wakeSettler()
	}
}

// noteAnswered notes a name that a probe may ask for, and reports whether it is the first.
func (p *prober) noteAnswered(name string) (first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.names, name) {
		return false
	}
	if len(p.names) == probedNames {
		p.names = slices.Delete(p.names, 0, 1)
	}
	p.names = append(p.names, name)
	return len(p.names) == 1
}

// inherit copies what was known of the registry before a reload.
func (p *prober) inherit(old *prober) {
	old.mu.Lock()
	defer old.mu.Unlock()
	p.names, p.took, p.fails, p.failures = slices.Clone(old.names), old.took, old.fails, old.failures
	p.loggedDown.Store(old.loggedDown.Load())
	p.loggedLost.Store(old.loggedLost.Load())
}

// overdueLocked reports whether probes have brought no answer for too long.
func (p *prober) overdueLocked(now time.Duration) bool {
	return p.doubted != 0 && now-p.doubted >= max(lostAfter, 2*p.took)
}

// unansweredSince reports whether probes that began no earlier than a cache time are overdue.
func (p *prober) unansweredSince(at, now time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.doubted >= at && p.overdueLocked(now)
}

// waitsSince reports whether a probe is under way, and none has been answered since a cache time.
func (p *prober) waitsSince(at time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.busy && p.doubted != 0 && p.doubted <= at
}

// decisiveLocked reports whether failed calls leave it open for too long whether
// the registry is down, or whether it is back. Checks that fail settle that anyway.
func (p *prober) decisiveLocked(s *breaker.Status, r Recheck, overdue bool, now time.Duration) bool {
	tooSoon := now-s.Streak.Began < silentAfter || now-p.decided < max(silentAfter, r.Min)
	if s.Streak.Failures == 0 || p.fails > 0 || tooSoon {
		return false
	}
	suspected := s.Streak.Failures > 1 || overdue
	return suspected && !s.Silent() || now-s.Streak.Last > r.probeAfter()
}

// probeAfter is how long a failure may be the last call before a probe follows it.
func (r Recheck) probeAfter() time.Duration { return 2 * r.Max }

// nameLocked returns what to ask for. A name that works is best, since it tells a
// broken name from a broken registry. The list does too, but costs more.
func (p *prober) nameLocked(u *upstream, s *breaker.Status, decisive bool) string {
	failed := s.Streak.LastName
	canList := u.can.List && s.State == breaker.Closed
	switch others := slices.DeleteFunc(slices.Clone(p.names), func(name string) bool { return name == failed }); {
	case len(others) > 0:
		return others[p.fails%len(others)]
	case u.can.Exact && (failed == "" || u.needsClient(failed)): // an origin gets no invented request
		return ""
	case u.can.Exact:
		return failed
	case decisive && (failed == "" || canList):
		return ""
	case decisive || len(p.names) > 0:
		return failed
	case failed != "" && u.excludes(anyName):
		return failed
	}
	return anyName
}

// inventedName returns a name that the source does not exclude, so that a check of it makes a call.
func (u *upstream) inventedName() string {
	if s, ok := u.Source.(interface{ NameEndingIn(word string) string }); ok && u.excludes(anyName) {
		return s.NameEndingIn(anyName)
	}
	return anyName
}

// note notes how a probe ended. A call that was not made says nothing.
func (p *prober) note(pr probe, r *reply, now time.Duration, failures uint64) (answered, down bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy, p.last, p.failures = false, now, failures
	switch err := r.err; {
	case pr.decisive: // a peer may have answered, so only the breaker knows whether the registry has
		p.decided, p.doubted = now, 0
		return false, err == nil || !err.Harmless
	case err == nil || err.NameOnly:
	case err.Harmless:
		if isLate(err) { // the rate is used up, so the wait was not the registry's
			p.doubted = 0
		}
		return false, false
	case p.blamesRegistryLocked(pr, err):
		p.fails++
		p.last += err.RetryAfter
		if down = p.fails >= lostAfterChecks; down && !pr.shared { // from here on, any call that succeeds ends the outage
			p.fails, p.doubted = 0, 0
		}
		return false, down
	}
	p.fails, p.doubted, p.took = 0, 0, now-r.asked
	return true, false
}

// blamesRegistryLocked reports whether a failed check counts towards the registry
// being down. With peers, an error about one name counts too if the checks take
// turns with enough names.
func (p *prober) blamesRegistryLocked(pr probe, err *registry.UpstreamError) bool {
	if pr.shared {
		return !breaker.IsNameError(err) || len(p.names) >= lostAfterChecks
	}
	return noAnswer(err) || fault.IsUnconnected(fault.CauseOf(err)) // gRPC has only the text of such an error
}

// probeIfDue begins a probe if one is due, and notices one that hangs. It returns
// how soon a node without a cluster must call it again.
func (ws *watches) probeIfDue(u *upstream, shared bool, now time.Duration) (again time.Duration) {
	p, s := &u.prober, u.breaker.Status()
	shared = shared && !u.can.Local || u.lost.Load() != nil
	watches, quiet, reaches := u.watchesUnseen(), u.quietLimit(shared), u.reaches()
	if watches || !reaches { // a watch reports its own failure
		p.pingFailed.Store(false)
	}
	p.mu.Lock()
	if alreadyDown := !shared && !reaches && !p.busy; alreadyDown && p.fails > 0 { // decisive probes take over
		p.fails, p.doubted = 0, 0
	}
	unanswered := p.busy || s.State != breaker.Closed
	silent := unanswered && time.Duration(u.latency.lateAt.Load()) <= p.doubted
	hangs := shared && silent && p.overdueLocked(now)
	again = forever
	if quiet < forever && len(p.names) > 0 {
		again = max(s.LastSuccess, p.last) + quiet - now
	}
	idle := now - p.last
	newFailures := s.Failures != p.failures && (!u.can.Exact || s.Streak.Failures > 0)
	repeatDue, quietTooLong := p.fails > 0 && idle >= 0, again <= 0
	routineDue := idle >= checkEvery && (watches || !reaches)
	afterFailure := reaches && newFailures && idle >= settleEvery
	afterPing := p.pingFailed.Load() && idle >= checkEvery
	connected := !p.busy && idle >= 0 && p.connected.Swap(false)
	afterConnect := connected && !reaches && p.prompted <= s.Streak.Began
	inDoubt := repeatDue || quietTooLong || afterPing
	forItself := reaches && inDoubt
	forPeers := shared && (routineDue || afterFailure)
	next := probe{decisive: p.decisiveLocked(&s, u.policy.Recheck, u.latency.overdue.Load() > 0, now), shared: shared}
	check := forItself || forPeers || afterConnect || u.stallWantsCheck(p.last, now)
	due := (next.decisive || check) && !p.busy
	nameless := false
	if due {
		next.name = p.nameLocked(u, &s, next.decisive)
		if next.name == anyName && (afterPing || afterConnect) { // routine checks must not add calls
			next.name = u.inventedName()
		}
		nameless = u.can.Exact && next.name == ""
		due = !nameless
	}
	back := nameless && s.Streak.Failures == 0 // only the calls of clients can show that
	if back {
		p.fails, p.doubted = 0, 0
	}
	if due {
		p.busy, p.doubted = true, cmp.Or(p.doubted, now)
		p.pingFailed.Store(false)
	}
	if afterConnect {
		p.prompted = now
		u.breaker.SkipPause()
	}
	failing := p.fails > 0 || s.Streak.Failures > 0 || p.loggedDown.Load()
	if failing || p.busy || p.pingFailed.Load() {
		again = 0
	}
	p.mu.Unlock()
	if back {
		u.lost.Store(nil)
	} else if hangs {
		ws.loseRegistry(u, hangsReason)
	}
	if due {
		ws.spawn(func() { ws.probe(u, next) })
	}
	return max(again, settleEvery)
}

// probe asks the registry, and acts on the result.
func (ws *watches) probe(u *upstream, pr probe) {
	r := reply{asked: ws.now()}
	switch {
	case !pr.decisive:
		r = ws.check(u, pr.name)
	case pr.name != "" && u.lost.Load() != nil && ws.peers.ownerReaches(u, pr.name):
		r = ws.check(u, pr.name) // lookups would share a fetch and wait for it, although the owner has the answer
	case pr.name != "":
		out, _, _ := ws.fills.fetchNow(u.ctx, u, pr.name, wanted{direct: true, seen: mustFetch}, r.asked+u.fillBudget())
		r.err = out.err
	case u.can.List: // otherwise only a watch has failed, and it tries again by itself
		r.err = ws.lists.askList(u, listCall{}).err
	}
	u.noteStillLost(r.err)
	switch answered, down := u.prober.note(pr, &r, ws.now(), u.breaker.Status().Failures); {
	case down && pr.shared && !pr.decisive:
		ws.loseRegistry(u, lostReason(r.err))
	case down:
		u.breaker.ConfirmStreak()
	case answered:
		u.lost.Store(nil)
	}
	ws.wakeSettler()
}

// check looks a name up. The answer is not stored.
func (ws *watches) check(u *upstream, name string) reply {
	f := &flight{up: u, key: registry.Key{Registry: u.Name, Name: name}}
	f.until.Store(int64(ws.now() + u.fillBudget()))
	ws.order.Lock()
	if ws.retiredLocked(u) {
		ws.order.Unlock()
		return reply{err: &registry.UpstreamError{Err: errClosed, Harmless: true}}
	}
	have := ws.fills.holdingLocked(f).have
	u.calls.Add(1)
	ws.order.Unlock()
	defer u.calls.Done()
	r := ws.fills.askOnce(registry.ReadThrough(u.ctx), f, have)
	if strings.HasSuffix(name, anyName) || r.err == nil && !ws.peers.owns(u, name) { // a name that fails concerns the clients of this node too
		u.flaws.forget(name)
	}
	return r
}
