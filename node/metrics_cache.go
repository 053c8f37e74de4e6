package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/edgecache/edgecache/registry"
)

func cacheFamilies() []family {
	return []family{
		{"edgecache_cache_lookups_total", counter, "Lookups, of which a request may need several or none: `hit`, `stale`, `miss`, `negative` (no such name), `error`.", []string{"outcome"}, func(s *snapshot, e emit) {
			l := s.cache.Lookups
			e(float64(l.Hits), "hit")
			e(float64(l.Stale), "stale")
			e(float64(l.Misses), "miss")
			e(float64(l.Negative), "negative")
			e(float64(l.Errors), "error")
		}},
		{"edgecache_cache_fills_total", counter, "Fetches: `answered`, `unchanged`, `failed`.", []string{"result"}, func(s *snapshot, e emit) {
			e(max(float64(s.cache.Fills)-float64(s.cache.Unchanged), 0), "answered") // the counters are not read at the same moment
			e(float64(s.cache.Unchanged), "unchanged")
			e(float64(s.cache.FillErrors), "failed")
		}},
		one("edgecache_cache_late_total", counter, "Calls dropped because of a registry's `rate`.", func(s *snapshot) float64 { return float64(s.cache.Late) }),
		one("edgecache_cache_refreshes_total", counter, "Fetches in the background.", func(s *snapshot) float64 { return float64(s.cache.Refreshes) }),
		one("edgecache_cache_invalidations_total", counter, "Invalidations applied.", func(s *snapshot) float64 { return float64(s.cache.Invalidations) }),
		one("edgecache_cache_copies_total", counter, "Entries received from other nodes.", func(s *snapshot) float64 { return float64(s.cache.Copied) }),
		{"edgecache_cache_samples_total", counter, "Checks of other nodes' answers after an invalidation: `verified`, `violated`.", []string{"result"}, func(s *snapshot, e emit) {
			e(float64(s.cache.Verified), "verified")
			e(float64(s.cache.Violated), "violated")
		}},
		{"edgecache_cache_writes_total", counter, "Writes of values: `done`, `conflict`, `refused`, `failed`, `unknown`, `unconfirmed`.", []string{"result"}, func(s *snapshot, e emit) {
			w := s.cache.Writes
			e(float64(w.Done), "done")
			e(float64(w.Conflict), "conflict")
			e(float64(w.Refused), "refused")
			e(float64(w.Failed), "failed")
			e(float64(w.Unknown), "unknown")
			e(float64(w.Unconfirmed), "unconfirmed")
		}},
		one("edgecache_cache_voided_total", counter, "Fetches that an invalidation overtook.", func(s *snapshot) float64 { return float64(s.cache.Voided) }),
		one("edgecache_cache_watch_events_total", counter, "Events from watches on registries.", func(s *snapshot) float64 { return float64(s.cache.WatchEvents) }),
		one("edgecache_cache_flights", gauge, "Fetches under way.", func(s *snapshot) float64 { return float64(s.cache.Flights) }),
		one("edgecache_cache_watches", gauge, "Watches on registries.", func(s *snapshot) float64 { return float64(s.cache.Watches) }),
		one("edgecache_cache_subscriptions", gauge, "Blocking lookups and watches of clients.", func(s *snapshot) float64 { return float64(s.cache.Subscriptions) }),
		one("edgecache_cache_position", gauge, "Position of the newest invalidation.", func(s *snapshot) float64 { return float64(s.cache.Position) }),
		one("edgecache_cache_entries", gauge, "Entries in memory.", func(s *snapshot) float64 { return float64(s.memory.Entries) }),
		one("edgecache_cache_memory_bytes", gauge, "Memory in use for entries and answers.", func(s *snapshot) float64 { return float64(s.memory.Bytes) }),
		one("edgecache_cache_memory_limit_bytes", gauge, "The value of `cache.memory`.", func(s *snapshot) float64 { return float64(s.memory.Limit) }),
	}
}

func registryFamilies() []family {
	return []family{
		{"edgecache_registry_requests_total", counter, "Requests of clients; `registry` is empty if no single one is concerned.", []string{"registry", "outcome"}, func(s *snapshot, e emit) {
			for source, counts := range s.node.requests() {
				for outcome, n := range counts {
					e(float64(n), source, outcome)
				}
			}
		}},
		each("edgecache_registry_up", gauge, "0 while the state of the registry or origin is `down`, otherwise 1; requests that bypass the cache count too.", func(r *registry.RegistryStatus) (float64, bool) {
			return truth(r.State == "up" || r.State == "degraded"), true
		}),
		each("edgecache_registry_breaker_open", gauge, "1 while the circuit breaker holds calls back.", func(r *registry.RegistryStatus) (float64, bool) {
			return truth(r.Breaker == "open" || r.Breaker == "half-open"), true
		}),
		each("edgecache_registry_calls_total", counter, "Requests to the registry, also those of watches and proxies, and those that bypass the cache.", func(r *registry.RegistryStatus) (float64, bool) { return float64(r.Calls), true }),
		each("edgecache_registry_failures_total", counter, "Fetches that failed, each counted once for all addresses.", func(r *registry.RegistryStatus) (float64, bool) { return float64(r.Failures), true }),
		each("edgecache_registry_left_out", gauge, "Services with a part that cannot be read.", func(r *registry.RegistryStatus) (float64, bool) {
			return float64(r.LeftOut), true
		}),
		each("edgecache_registry_entries", gauge, "Entries in memory.", func(r *registry.RegistryStatus) (float64, bool) { return float64(r.Services), true }),
		each("edgecache_registry_watches", gauge, "Live watches on the registry.", func(r *registry.RegistryStatus) (float64, bool) { return float64(r.Watch.Live), true }),
		each("edgecache_registry_last_ok_timestamp_seconds", gauge, "Time of the last answer; absent until the first.", func(r *registry.RegistryStatus) (float64, bool) {
			if r.LastOK == nil {
				return 0, false
			}
			return float64(r.LastOK.UnixMilli()) / 1000, true
		}),
	}
}

func feedFamilies() []family {
	of := func(name string, kind prometheus.ValueType, help string, value func(*registry.FeedStatus) float64) family {
		return family{name, kind, help, []string{"feed"}, func(s *snapshot, e emit) {
			for i := range s.feeds {
				e(value(&s.feeds[i]), s.feeds[i].Name)
			}
		}}
	}
	return []family{
		of("edgecache_feed_following", gauge, "1 on the one member that follows the feed.", func(f *registry.FeedStatus) float64 { return truth(f.State == "following") }),
		of("edgecache_feed_down", gauge, "1 while this node should follow the feed and cannot.", func(f *registry.FeedStatus) float64 { return truth(f.State == "down") }),
		of("edgecache_feed_changes_total", counter, "Changes that this node applied.", func(f *registry.FeedStatus) float64 { return float64(f.Changes) }),
		of("edgecache_feed_skipped_total", counter, "Unreadable messages.", func(f *registry.FeedStatus) float64 { return float64(f.Skipped) }),
		of("edgecache_feed_lost_total", counter, "Gaps in the feed, each of which invalidated everything.", func(f *registry.FeedStatus) float64 { return float64(f.Lost) }),
		of("edgecache_feed_delay_seconds", gauge, "Delay of the last change, by its writer's clock.", func(f *registry.FeedStatus) float64 {
			return float64(f.DelayMS) / 1000
		}),
	}
}
