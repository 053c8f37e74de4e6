package cache

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/internal/model/fault"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Package health decides whether a source answers. This file tells it what happens, and carries
// out its plans. upstream_health.go has what time alone causes, and upstream_health.go the report.

// monitor gives a new upstream its monitor.
func (c *Cache) monitor(u *upstream) {
	o := health.Options{Name: u.Name, Can: u.can, OnLeaf: u.heir != nil, Recheck: u.policy.Recheck.backoff(), Timeout: u.Timeout, Patience: u.Patience}
	if u.polled {
		o.Timeout, o.ProbeTimeout = shared.PolledTime, shared.PolledTime
	}
	u.health = health.New(o)
	u.follow = func(p health.Plan) { c.watches.follow(u, p) }
}

// observe tells the monitor of an event, and acts on it. The caller must hold no lock.
func (u *upstream) observe(now time.Duration, e health.Event) {
	if p := u.health.Observe(now, e); p != (health.Plan{}) {
		u.follow(p)
	}
}

// reaches reports whether this node can work for others.
func (u *upstream) reaches() bool { return u.unreached() == "" }

// unreached returns why this node does not reach the registry, or "".
func (u *upstream) unreached() string { return u.health.Unreached().Text }

// seemsDown reports whether the registry has failed or kept a call waiting since its last answer.
func (u *upstream) seemsDown(now time.Duration) bool { return u.health.Status(now).State > health.Up }

// fails reports whether the last call has failed, or the registry is down.
func (u *upstream) fails(now time.Duration) bool {
	return u.health.Status(now).State >= health.Failing
}

// backoffOf returns the back-off of e, which may be nil. There is none if the owners have changed
// since its failure, or the name was invalidated.
func (u *upstream) backoffOf(e *entry) health.Backoff {
	b := e.backoff()
	if b.Failures == 0 || e.flags.Load()&retryDue != 0 || b.At < time.Duration(u.movedAt.Load()) {
		b.Until = 0
	}
	b.Firm = b.Firm && !u.can.Replica // a try has it renew its copy
	return b
}

// backOffOld returns the back-off that follows b after an answer that was old when it came.
func (u *upstream) backOffOld(now time.Duration, b health.Backoff) health.Backoff {
	pauses := u.policy.Recheck.backoff()
	pauses.Max = max(pauses.Max, u.policy.TTL)
	b = u.health.BackOff(now, b, nil)
	b.Until = now + pauses.After(b.Failures)
	return b
}

// backingOff reports whether only a try may fetch the key of e, because the last fetch failed.
func (u *upstream) backingOff(e *entry, now time.Duration) bool {
	return u.health.Pause(now, u.backoffOf(e)) > 0
}

// callOf returns the event of a call that has ended with r. name is "" for the list.
func callOf(name string, r *reply) health.Call {
	return health.Call{Name: name, Asked: r.asked, Err: r.err, Confirmed: r.confirmedAt(), FromCopy: r.fromOwnCopy(), Try: r.try}
}

// noteAge notes whether the entry that a fetch has just made is old already.
func (u *upstream) noteAge(e *entry, r *reply) {
	if r.excluded || r.copied || r.learned {
		return
	}
	u.health.Observe(r.received, health.Confirmation{At: r.confirmedAt()})
	switch {
	case r.watch != nil:
	case e.failure != nil:
		u.health.Observe(r.received, health.OldAnswer{Relayed: r.evidence.Relayed, Until: e.nextTry + u.policy.Recheck.Max})
	case !r.aged() || !r.evidence.Relayed: // a cache in between may have old answers for other names only
		u.health.Observe(r.received, health.FreshAnswer{Confirmed: r.received})
	}
}

// PingFailed reports that a connection to a registry has ended or misses its keep-alive, or that none
// could be opened. One connection may fail alone, so the node checks the registry with a lookup. Pings
// that work are not reported, because they say nothing about lookups.
func (c *Cache) PingFailed(registryName string) { c.observe(registryName, health.PingFailed{}) }

// Connected reports that a new connection to a registry works. If the registry is down, the node checks
// it without the usual pause. It does so once per outage, because connections may work while lookups fail.
func (c *Cache) Connected(registryName string) { c.observe(registryName, health.Connected{}) }

// Recovered returns a channel that is closed when a success next ends the back-offs of a registry.
// It is nil for an unknown registry.
func (c *Cache) Recovered(registryName string) <-chan struct{} {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return u.recoveries.next()
	}
	return nil
}

// Passed notes how a request to a registry has ended that went past the cache. status is 0 with an error.
func (c *Cache) Passed(registryName, path string, status int, err error) {
	c.observe(registryName, health.Passed{Path: path, Status: status, Err: err})
}

func (c *Cache) observe(registryName string, e health.Event) {
	if u := c.ups.Load().byName[registryName]; u != nil {
		u.observe(c.now(), e)
	}
}

// noteWrite is Passed for the write of a value. A refusal concerns that write alone.
func (c *Cache) noteWrite(ctx context.Context, u *upstream, name string, err error) {
	u.health.Count()
	switch {
	case err == nil:
		c.Passed(u.Name, name, http.StatusOK, nil)
	case errors.Is(ctx.Err(), context.Canceled):
	case errors.Is(err, registry.ErrWriteUnknown) || health.NoAnswer(u.failure(ctx, err)):
		c.Passed(u.Name, name, 0, err)
	}
}

// follow carries out a plan.
func (ws *watches) follow(u *upstream, p health.Plan) {
	ws.logHealth(u, p.Log)
	if p.Held {
		ws.mem.changes.Add(1)
	}
	if p.DoubtList {
		ws.doubtList(u)
	}
	ws.judgeSilentWatches(u, p.Silent, p.Since)
	switch {
	case p.End == health.AllWatches:
		ws.endWatches(u, func(*watch) bool { return true })
	case p.End == health.SyncedWatches && u.watching(nil).MayHang():
		ws.endWatches(u, func(w *watch) bool { return w.synced.Load() > 0 })
	}
	if (p.Opened || p.Closed) && (len(ws.ups.Load().order) > 1 || len(u.Of) > 0) { // another registry may answer now
		ws.subs.NotifyAll()
	}
	if p.Closed { // clients may hold older answers, which can be confirmed now
		u.lookSoon()
		ws.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name}}})
	}
	if p.Recovered {
		u.recoveries.send()
	}
	if p.Probe.Kind != 0 {
		ws.spawn(func() { ws.probe(u, p.Probe) })
	}
	if p.Wake {
		ws.wakeSettler()
	}
}

func (c *core) logHealth(u *upstream, n health.News) {
	log := c.opts.Logger
	switch {
	case n.Lost != "":
		log.Warn("registry lost: other nodes take over if they reach it", "registry", u.Name, "err", n.Lost)
	case n.Regained:
		log.Info("registry reached again: this node takes its work back", "registry", u.Name)
	}
	switch {
	case n.Down != "":
		log.Warn("registry down: clients get only what is cached and may still be served; edgecache status says more", "registry", u.Name, "err", n.Down)
	case n.Up:
		log.Info("registry up", "registry", u.Name)
	case n.PassedFail != "":
		log.Warn("requests past the cache fail; edgecache status says more", "registry", u.Name, "err", n.PassedFail)
	case n.PassedRecover:
		log.Info("requests past the cache are answered again", "registry", u.Name)
	}
}

// awaitWatchTurn waits until a watch with this back-off may connect. It returns false if ctx ends first.
func (c *core) awaitWatchTurn(ctx context.Context, u *upstream, b health.Backoff) bool {
	for ctx.Err() == nil {
		recovered, now := u.recoveries.next(), c.now()
		if pause := u.health.Pause(now, b); pause > 0 {
			c.awaitDone(ctx, recovered, now+pause)
			continue
		}
		if u.health.Pausing(now) { // the watch comes late, so that a lookup can have the turn
			c.awaitDone(ctx, recovered, now+u.health.TurnIn(now)+jittered(u.policy.Recheck.Min))
		}
		if ctx.Err() == nil && u.health.TakeTurn(c.now()) {
			return true
		}
	}
	return false
}

// A broadcast wakes all who wait for it. The zero value is ready for use.
type broadcast struct{ waiting atomic.Pointer[chan struct{}] }

// next returns a channel that the next send closes.
func (b *broadcast) next() <-chan struct{} {
	for {
		if c := b.waiting.Load(); c != nil {
			return *c
		}
		b.waiting.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

func (b *broadcast) send() {
	if c := b.waiting.Swap(nil); c != nil {
		close(*c)
	}
}

// Package health decides when a source is probed, and what the result means. This file makes the calls.

// watching returns what this node and the members in g, which may be nil, do for the registry.
func (u *upstream) watching(g *duty.Group) health.Watching {
	runs := u.watchCount() > 0
	w := health.Watching{Watched: u.watched(), Unseen: runs && !u.polls() && !u.can.Local,
		Shared: g.Shared(), PeerHangs: hangsForPeer(g), ExcludesAnyName: u.excludes(health.AnyName)}
	w.PeerReaches = g != nil && slices.ContainsFunc(g.All, func(peer duty.Worker) bool { return !peer.Self && peer.Reaches })
	if s, ok := u.Source.(interface{ Pause() time.Duration }); ok && runs && !u.declinesWatch() {
		w.Polls, w.Pause = true, s.Pause()
	}
	return w
}

// probe asks the registry, and reports the result.
func (ws *watches) probe(u *upstream, p health.Probe) {
	if p.Invent {
		p.Name = u.inventedName()
	}
	r := reply{asked: ws.now()}
	switch {
	case p.Kind == health.Check:
		r = ws.check(u, p.Name)
	case p.Name != "" && u.health.Status(r.asked).Lost && ws.peers.ownerReaches(u, p.Name):
		r = ws.check(u, p.Name) // lookups would share a fetch and wait for it, although the owner has the answer
	case p.Name != "":
		out, _, _ := ws.fills.fetchNow(u.ctx, u, p.Name, wanted{direct: true, seen: mustFetch}, r.asked+u.fillBudget())
		r.err = out.err
	case u.can.List: // otherwise only a watch has failed, and it tries again by itself
		r.err = ws.lists.askList(u, listCall{}).err
	}
	u.observe(ws.now(), health.Probed{Probe: p, Asked: r.asked, Err: r.err})
}

// inventedName returns a name that the source does not exclude, so that a check of it makes a call.
func (u *upstream) inventedName() string {
	if s, ok := u.Source.(interface{ NameEndingIn(word string) string }); ok && u.excludes(health.AnyName) {
		return s.NameEndingIn(health.AnyName)
	}
	return health.AnyName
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
	ctx := u.ctx
	if !u.polled { // its last poll will do until the next one is overdue
		ctx = registry.ReadThrough(ctx)
	}
	r := ws.fills.askOnce(ctx, f, have)
	if strings.HasSuffix(name, health.AnyName) || r.err == nil && !ws.peers.owns(u, name) { // a name that fails concerns the clients of this node too
		u.flaws.forget(name)
	}
	return r
}

// A registry that stands still for some seconds has lost no watch. Package health decides for how
// long the watches are kept.

func hangsForPeer(g *duty.Group) bool {
	return g != nil && slices.ContainsFunc(g.All, func(w duty.Worker) bool { return !w.Self && w.Trouble == health.Hangs.Text })
}

// stalled reports whether new watches have to wait.
func (ws *watches) stalled(u *upstream) bool {
	return !u.health.MayWatch(hangsForPeer(ws.peers.table().Registry(u.Name)))
}

// judgeSilentWatches handles the watches that have given no sign of life since a cache time.
func (ws *watches) judgeSilentWatches(u *upstream, v health.Verdict, since time.Duration) {
	silent := func(w *watch) bool { return w.syncedBefore(since) && w.lastHeard() < since }
	switch v {
	case health.Restart:
		ws.endWatches(u, silent)
	case health.Doubt, health.Trust:
		doubted := v == health.Doubt
		for _, w := range u.watchesWhere(silent) {
			if w.doubted.Swap(doubted) != doubted {
				ws.watchChanged(w, !doubted)
			}
		}
	}
}

// Package silence says how long a client with a copy waits. Here a call is the whole fetch of a flight,
// so a member that asks the owner, and a leaf, see a silence as well as the node that asks the source.

// Silence returns the meter of a registry, for requests that go past the cache. It counts by [Cache.Time].
func (c *Cache) Silence(registryName string) *silence.Meter {
	if u := c.ups.Load().byName[registryName]; u != nil {
		return &u.health.Silence
	}
	return new(silence.Meter)
}

// fetchMetered fetches for a flight, and notes what that shows of the source's silence.
func (fs *fills) fetchMetered(ctx context.Context, f *flight, h holding) (reply, registry.Position) {
	if f.offer != nil || f.client.Fields().Command().Task != mirror.TaskFetch { // these need no word of the source
		return f.up.mode.fetch(ctx, f, h)
	}
	meter := &f.up.health.Silence
	call := meter.Begin(fs.now())
	r, asOf := f.up.mode.fetch(ctx, f, h)
	now := fs.now()
	switch quick := now-call.Began < silence.Noticeable; {
	case r.lacksAnswer():
		meter.Unanswered(now, call)
	case r.excluded, r.spared && quick:
		meter.Forget(call)
	case r.err == nil && quick && r.confirmedAt() < call.Began: // a cache on the way has had it
		meter.Forget(call)
		meter.Heard(r.confirmedAt())
	default:
		meter.Answered(now, call)
	}
	return r, asOf
}

// lacksAnswer reports whether r is a failure without a status, or a copy that stands in for an answer.
func (r *reply) lacksAnswer() bool {
	if r.err != nil {
		return r.err.Status == 0
	}
	return r.via == precedence.Peer || r.parent != nil && r.parent.Stale
}

// afterParent returns how much longer a leaf waits than its parent, whose copy may be the newer one. It is 0 on a member.
func (c *core) afterParent(u *upstream) time.Duration {
	if u.heir == nil {
		return 0
	}
	return lateAfter + c.travel()
}

// unlessSilent returns the context for a wait from now until the given time. It ends sooner if the
// registry is silent, and e may be served instead. A value that has expired needs a failure for that.
func (m *recordMode) unlessSilent(ctx context.Context, u *upstream, e *entry, now, until time.Duration) (_ context.Context, stop func()) {
	if until-now <= silence.Brief(0) {
		return ctx, func() {}
	}
	meter := &u.health.Silence
	w := silence.Wait{Began: now, Timeout: max(until-now, silence.DefaultTimeout), Brief: silence.Brief(meter.Usual()) + m.afterParent(u)}
	waiting, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(w.Brief, func() {
		for pause := meter.Next(m.now(), w); pause > 0; pause = meter.Next(m.now(), w) {
			if retry.Sleep(waiting, pause) != nil {
				return
			}
		}
		if v := m.evaluate(u, e, m.now()); v.Servable() && !e.windows.Ended(v.Age) {
			cancel()
		}
	})
	return waiting, func() { timer.Stop(); cancel() }
}

// tellOfSilence returns the headers of a search for copies. That goes to all members when the first client
// has waited in vain, so it spares each of them the same wait.
func (u *upstream) tellOfSilence(relayed string, now time.Duration) string {
	if u.health.Silence.Length(now) < silence.DefaultTimeout {
		return relayed
	}
	return mirror.WithSilence(relayed)
}

// hearOfSilence takes the headers of a peer's search.
func (u *upstream) hearOfSilence(relayed string, now time.Duration) {
	if mirror.TellsOfSilence(relayed) {
		u.health.Silence.Hint(now, silence.DefaultTimeout)
	}
}

// Faults returns what is wrong with the registries, in config order.
func (c *Cache) Faults() (faults []registry.Fault) {
	now := c.now()
	for _, u := range c.ups.Load().all {
		faults = append(faults, c.judge(u, u.health.Report(now).Source).Faults...)
	}
	return faults
}

// judge adds to the monitor's report what else the node has observed of a registry, and lets package fault judge it.
func (c *core) judge(u *upstream, s fault.Source) fault.Health {
	s.Server, s.Unsynced, s.Watch = fault.Server{Noun: "registry", Files: u.Type == "file"}, !c.synced(), u.watchError()
	s.NotWarm, s.Polled, s.FallbackTTL = u.warm.faults(), u.fallbackReason(), u.fallbackTTL()
	if u.Kind == registry.KindResponse {
		s.Server.Noun = "origin"
	}
	if list := u.list.newest.Load(); list != nil && len(list.names) > 0 {
		s.NoServer = u.flaws.unreached(list.names)
	}
	if err := u.mirror.refusal(u.Name); err != nil {
		s.Refusal = fault.Reason{Cause: fault.CauseOf(err), Text: err.Error()}
	}
	if err := u.crowded(); err != nil {
		s.Crowded = err.Error()
	}
	if n, shown := u.leftOut(); n > 0 {
		s.LeftOut, s.FirstFlaw = n, shown[0]
	}
	return s.Health()
}

// refusal returns an error while the origin of a mirror refuses the credential for all clients.
// m may be nil.
func (m *mirrorMode) refusal(name string) error {
	if m == nil || m.opts.Refusal == nil {
		return nil
	}
	return m.opts.Refusal(name)
}
