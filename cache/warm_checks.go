package cache

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// The sweep takes minutes or hours to renew all spare copies, so a collapse of services that nobody uses would go
// unnoticed for as long. When a service loses or gains most of its healthy instances, the member therefore fetches a
// random sample of the copies, and estimates from it what the others have lost.

const (
	// spotCheckEvery is the least pause between two samples. If the sweep rests, one copy is renewed so often.
	spotCheckEvery = 15 * time.Second
	// spotCheckPause follows the second whole sample in a row, so that a lasting loss costs fewer calls than the sweep.
	spotCheckPause = time.Minute
	spotCheckSize  = 32
	// A sample ends early once at most a third of it has swung, not counting its first leastSpotCheck copies.
	leastSpotCheck = 3
	// lossCounts is for how long the loss that a copy shows is taken for its part in a collapse, so that no estimate adds another.
	lossCounts = time.Hour
)

// An estimate is the share of the healthy instances that are gone, among the copies from before a cache time.
type estimate struct {
	share  float64
	before time.Duration
}

// swings reports whether a service has lost over half of its healthy instances, or has more than doubled them.
func swings(before, after int) bool { return max(before, after) > 2*min(before, after) }

// seesAll reports whether a node hears of each change at once, whether or not the name is in use.
func (u *upstream) seesAll() bool { return u.watched() && u.can.WatchAll || u.polled || u.can.Local }

// keepEstimate keeps the estimate of a registry, until that is closed.
func (s *sweeper) keepEstimate(u *upstream) {
	for wasWhole := false; u.ctx.Err() == nil; {
		isDue := false
		select {
		case <-u.warm.swung:
			isDue = retry.Sleep(u.ctx, time.Second) == nil // the other services may be just about to follow
		case <-time.After(spotCheckEvery):
			isDue = s.unseenLoss(u) > 0
		case <-u.ctx.Done():
			return
		}
		switch {
		case !s.opts.SpotChecks() || u.health.Open():
		case isDue:
			isWhole, pause := s.spotCheck(u), spotCheckEvery
			if isWhole && wasWhole {
				pause = spotCheckPause
			}
			wasWhole = isWhole
			_ = retry.Sleep(u.ctx, pause) // the loop notices the end too
		default:
			wasWhole = false
			s.checkOne(u)
		}
	}
}

// checkOne renews one copy, unless the sweep has just done so, or no collapse could spare the services in use.
func (s *sweeper) checkOne(u *upstream) {
	if s.now()-time.Duration(u.warm.fetchedAt.Load()) < spotCheckEvery/2 || !s.fills.peers.owns(u, allNames) {
		return
	}
	copies, healthy, ofAll := s.unconfirmed(u, s.now())
	if len(copies) > 0 && (2*healthy > ofAll || u.warm.estimate.Load() != nil) {
		s.fetch(u.ctx, u, inRandomOrder(copies)[0].name, s.now())
	}
}

// spotCheck replaces the estimate, and reports whether the sample has run to its end.
func (s *sweeper) spotCheck(u *upstream) (isWhole bool) {
	began := s.now()
	copies, _, _ := s.unconfirmed(u, began)
	var lost, weighed float64
	var compared, swung int
	for _, c := range inRandomOrder(copies)[:min(len(copies), spotCheckSize)] {
		if out := s.fetch(u.ctx, u, c.name, began); out.err != nil && out.err.NameOnly {
			continue
		} else if out.err != nil {
			return false // an outage says nothing about the instances
		}
		now, _ := u.warm.copyOf(c.name)
		if c.healthy > 0 && !c.hasLost {
			lost, weighed = lost+max(1-float64(now.healthy)/float64(c.healthy), 0), weighed+1
		}
		if swings(c.healthy, now.healthy) {
			swung++
		}
		if c.healthy+now.healthy > 0 {
			compared++
		}
		if compared >= leastSpotCheck+3*swung {
			u.warm.estimate.Store(nil)
			return false
		}
	}
	// The standard error is taken off, because a false alarm may freeze the registry.
	var e *estimate
	if share := lost / weighed; lost > 0 {
		e = &estimate{share - math.Sqrt(share*(1-share)/weighed), began}
	}
	u.warm.estimate.Store(e)
	return true
}

type spareCopy struct {
	name    string
	healthy int
	hasLost bool // see lossCounts
	rank    float64
}

// unconfirmed returns the copies from before a cache time that nothing keeps fresh, their healthy instances, and those of all copies.
func (c *core) unconfirmed(u *upstream, before time.Duration) (copies []spareCopy, healthy, ofAll int) {
	now := c.now()
	u.warm.mu.Lock()
	for name, kept := range u.warm.copies {
		if ofAll += kept.healthy; kept.size > 0 && kept.confirmed < before {
			copies = append(copies, spareCopy{name: name, healthy: kept.healthy, hasLost: kept.lostAt != 0 && now-kept.lostAt < lossCounts})
		}
	}
	u.warm.mu.Unlock()
	copies = slices.DeleteFunc(copies, func(kept spareCopy) bool {
		e := c.mem.peek(registry.Key{Registry: u.Name, Name: kept.name})
		isFollowed := e != nil && (e.confirmedLive(now) || c.inUse(u, e, now))
		return isFollowed || !u.spares(kept.name)
	})
	for _, kept := range copies {
		healthy += kept.healthy
	}
	return copies, healthy, ofAll
}

// inRandomOrder gives each healthy instance the same chance to bring its service to the front. The
// mean of the shares that the first services have lost then estimates the share of all instances.
func inRandomOrder(copies []spareCopy) []spareCopy {
	for i := range copies {
		copies[i].rank = rand.ExpFloat64() / float64(max(copies[i].healthy, 1))
	}
	slices.SortFunc(copies, func(a, b spareCopy) int { return cmp.Compare(a.rank, b.rank) })
	return copies
}

func (c *core) unseenLoss(u *upstream) int {
	e := u.warm.estimate.Load()
	if e == nil {
		return 0
	}
	copies, healthy, _ := c.unconfirmed(u, e.before)
	for _, kept := range copies {
		if kept.hasLost {
			healthy -= kept.healthy
		}
	}
	return int(max(e.share, 0) * float64(healthy))
}

// Unconfirmed returns how many services of a registry have spare copies, which may be outdated, and
// how many of the healthy instances in these copies are gone by the last sample.
func (c *Cache) Unconfirmed(registryName string) (services, lost int) {
	u := c.ups.Load().byName[registryName]
	if u == nil || u.seesAll() {
		return 0, 0
	}
	if n := u.warm.census.Load(); n != nil {
		services = n.spare
	}
	return services, c.unseenLoss(u)
}
