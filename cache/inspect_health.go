package cache

import (
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// Faults returns what is wrong with the registries, in config order.
func (c *Cache) Faults() (faults []registry.Fault) {
	now := c.now()
	for _, u := range c.ups.Load().all {
		faults = append(faults, c.health(u, now).Faults...)
	}
	return faults
}

// health collects what the node has observed of a registry, and lets package fault judge it.
func (c *core) health(u *upstream, now time.Duration) fault.Health {
	b, request := u.breaker.Status(), u.mirror.lastFailed(now)
	s := fault.Source{
		Name: u.Name, Server: fault.Server{Noun: "registry", Files: u.Type == "file"},
		Replica: u.can.Replica, OnLeaf: u.heir != nil, Unsynced: !c.synced(),
		Last: fault.Reason{Cause: b.LastCause, Text: b.LastError},
		Down: b.Down(), WasUp: b.LastSuccess >= 0, DownFor: now - b.Streak.Began,
		Unreached: u.whyUnreached(), Watch: u.watchError(),
		Status: request.status, Unanswered: request.cause,
		Stale: now < time.Duration(u.old.until.Load()), Relayed: u.old.relayed.Load(), ParentFails: u.parentFails.hold(now),
		NotWarm: u.warm.faults(), Polled: u.fallbackReason(), FallbackTTL: u.fallbackTTL(),
	}
	if u.Kind == registry.KindResponse {
		s.Server.Noun = "origin"
	}
	if b.Unheard {
		s.Unheard = u.lastFailure(&b)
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
	if n, shown := u.flaws.status(); n > 0 {
		s.LeftOut, s.FirstFlaw = n, shown[0]
	}
	s.Passed, s.PassedDown = u.passed.condition(u.heardItself(), now)
	return s.Health()
}
