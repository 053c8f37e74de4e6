package cache

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// Package health decides whether a source answers. This file tells it what happens, and carries
// out its plans. upstream_probe.go has what time alone causes, and inspect_health.go the report.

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
