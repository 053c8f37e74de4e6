package cache

import (
	"context"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// sampleAfter is the time after which every synced node must have an
	// invalidation.
	sampleAfter = 5 * time.Second
	sampleEvery = time.Second
	sampleFor   = 500 * time.Millisecond // how long a peer may take to answer
	// sampleSlack is how much too great the age in a peer's answer may be. The
	// time on the way is an upper bound, and the peer's clock may run faster.
	sampleSlack = 200 * time.Millisecond
)

// A sampler checks the guarantees of invalidations on the running cluster. Some
// time after an invalidation it asks all peers for the name, and reports those
// that call an older answer fresh. It compares ages alone, and so does not
// depend on the positions that it checks. The idea is that of Polaris (Meta,
// Cache made consistent, 2022).
type sampler struct {
	mu     sync.Mutex // protects the field below
	sample *sample    // the next one to take; nil: none
}

// A sample is a name, and the cache time at which it was invalidated.
type sample struct {
	key registry.Key
	at  time.Duration
}

// noteSample makes a name of an invalidation the next sample, unless one waits
// already.
func (ps *peers) noteSample(inv *registry.Invalidation, at time.Duration) {
	ps.sampler.mu.Lock()
	defer ps.sampler.mu.Unlock()
	if ps.sampler.sample != nil {
		return
	}
	for _, s := range inv.Selectors {
		if !s.ByKey() {
			continue
		}
		for _, u := range ps.ups.Load().all {
			if !u.merges() && u.Kind != registry.KindResponse && (s.Key.Registry == "" || s.Key.Registry == u.Name) {
				ps.sampler.sample = &sample{registry.Key{Registry: u.Name, Name: s.Key.Name}, at}
				return
			}
		}
	}
}

// takeSamples takes the samples when they are due, until the cache closes.
func (ps *peers) takeSamples() {
	for retry.Sleep(ps.ctx, sampleEvery) == nil {
		ps.sampler.mu.Lock()
		s := ps.sampler.sample
		if s != nil && ps.now()-s.at >= sampleAfter {
			ps.sampler.sample = nil
		} else {
			s = nil
		}
		ps.sampler.mu.Unlock()
		if s != nil {
			ps.takeSample(s)
		}
	}
}

func (ps *peers) takeSample(s *sample) {
	u := ps.ups.Load().byName[s.key.Registry]
	if u == nil || !ps.opts.Cluster.Synced() {
		return
	}
	ctx, cancel := context.WithTimeout(ps.ctx, sampleFor)
	defer cancel()
	copies := ps.opts.Cluster.Copies(ctx, registry.Ask{Key: s.key, Source: u.fingerprint, Younger: -1, Any: true})
	since := ps.now() - s.at // a fresh answer must be younger than this
	for _, peer := range copies {
		switch {
		case !peer.Fresh:
		case peer.Age > since+sampleSlack:
			ps.stats.violated.Add(1)
			ps.opts.Logger.Error("a peer calls an answer fresh that is older than an invalidation",
				"peer", peer.Name, "service", s.key.String(), "age", peer.Age, "invalidated", since)
		default:
			ps.stats.verified.Add(1)
		}
	}
}
