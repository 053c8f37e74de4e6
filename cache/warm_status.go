package cache

import (
	"fmt"
	"time"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/registry"
)

// A census is what one look has found of the names that are kept.
type census struct {
	*sweeper
	u         *upstream
	diskLimit uint64

	names, failed int
	homeless      int // memory has no room for them
	spare         int
	oldest        time.Duration // when the oldest spare copy was confirmed
	bytes         uint64
	faults        []string
}

func (s *sweeper) newCensus(u *upstream) *census {
	limit, tight := s.disk.headroom()
	u.warm.diskTight.Store(tight)
	return &census{sweeper: s, u: u, diskLimit: limit, oldest: forever}
}

func (n *census) add(c *upkeep.Copy, e *entry) {
	kept, ok := n.u.warm.copyOf(c.Name)
	n.names++
	n.bytes += uint64(kept.size)
	if !ok && c.InVain > 0 {
		n.failed++
	}
	if kept.size == 0 {
		return
	}
	if e == nil && !n.mem.hasRoom(kept.size) {
		n.homeless++
	}
	if c.State != upkeep.Settled {
		n.spare, n.oldest = n.spare+1, min(n.oldest, kept.confirmed)
	}
}

// report keeps the census for the status, and logs a new fault.
func (n *census) report() {
	u, tight := n.u, n.u.warm.diskTight.Load()
	remedy := fmt.Sprintf("these names take %.1f MiB, and share the room with all other entries: raise that key, ", max(float64(n.bytes)/(1<<20), 0.1))
	if u.heir != nil {
		remedy += "narrow the leaf's token, or set parent.warm: none"
	} else {
		remedy += "or name fewer in warm"
	}
	fault := func(format string, args ...any) { n.faults = append(n.faults, fmt.Sprintf(format, args...)) }
	const noRoom = "cache.memory has no room for %d of the %d names to keep warm, so %s; %s"
	switch {
	case n.homeless == 0:
	case tight:
		fault(noRoom, n.homeless, n.names, "they may be missing in an outage", remedy)
	case u.heir != nil || u.warms():
		fault(noRoom, n.homeless, n.names, "only the disk has them", remedy)
	}
	if tight && n.diskLimit > 0 && n.bytes > n.diskLimit/2 {
		fault("store.max_bytes has no room for the names to keep warm, so some may be missing after a restart; %s", remedy)
	}
	life := u.policy.StaleIfError
	tooSlow := life > 0 && u.sweepTime(n.spare) > life && n.now()-n.oldest > life
	if tooSlow && u.heir == nil {
		fault("some of its %d prefetched entries are older than stale_if_error, because a sweep takes %s: raise warm_rate", n.spare, u.sweepTime(n.spare).Round(time.Second))
	}
	known := len(u.warm.faults())
	u.warm.census.Store(n)
	if len(n.faults) > known {
		n.opts.Logger.Warn("not all names are cached for an outage", "registry", u.Name, "reason", n.faults[len(n.faults)-1])
	}
}

// describeWarm adds to a status how far the names are loaded, and how old the spare copies are.
func (u *upstream) describeWarm(s *registry.RegistryStatus, now time.Duration) {
	n := u.warm.census.Load()
	if n == nil {
		return
	}
	if copies, _ := u.warm.counts(); copies < n.names {
		s.Warming = &registry.WarmingStatus{Done: copies, Names: n.names}
	}
	if n.spare > 0 {
		s.Spare = &registry.SpareStatus{Copies: n.spare, OldestMS: max(now-n.oldest, 0).Milliseconds()}
	}
}
