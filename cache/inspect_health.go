package cache

import (
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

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
