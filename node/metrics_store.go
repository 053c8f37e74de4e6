package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// A storeSnapshot has the state of the store at one scrape.
type storeSnapshot struct {
	status registry.StoreStatus
	stats  store.Stats
}

// storeStates are the values of the label `state`.
var storeStates = []string{"ok", "slow", "full", "dead"}

// storeFamilies are the metrics of the disk. They have no values on a node
// without one.
func storeFamilies() []family {
	return []family{
		{"edgecache_store_state", gauge, "1 for the present state: `ok`, `slow`, `full` (only invalidations are written), `dead`.", []string{"state"}, func(s *snapshot, e emit) {
			for _, state := range storeStates {
				if s.store != nil {
					e(truth(s.store.status.State == state), state)
				}
			}
		}},
		ofStore("edgecache_store_bytes", gauge, "Size of the data directory.", func(s *store.Stats) float64 { return float64(s.Bytes) }),
		ofStore("edgecache_store_limit_bytes", gauge, "The value of `store.max_bytes`.", func(s *store.Stats) float64 { return float64(s.Limit) }),
		ofStore("edgecache_store_entries", gauge, "Entries on disk.", func(s *store.Stats) float64 { return float64(s.Entries) }),
		ofStore("edgecache_store_journal_records", gauge, "Invalidations on disk.", func(s *store.Stats) float64 { return float64(s.Journal) }),
		ofStore("edgecache_store_directory", gauge, "Number of the directory in use; 0: none.", func(s *store.Stats) float64 { return float64(s.Directory) }),
		ofStore("edgecache_store_queued", gauge, "Changes that wait for a commit.", func(s *store.Stats) float64 { return float64(s.Queued) }),
		ofStore("edgecache_store_changes_total", counter, "Changes committed.", func(s *store.Stats) float64 { return float64(s.Changes) }),
		ofStore("edgecache_store_commits_total", counter, "Commits of batches.", func(s *store.Stats) float64 { return float64(s.Commits) }),
		ofStore("edgecache_store_syncs_total", counter, "Commits with an fsync.", func(s *store.Stats) float64 { return float64(s.Syncs) }),
		ofStore("edgecache_store_commit_seconds_total", counter, "Time of all commits, fsync included.", func(s *store.Stats) float64 { return s.CommitSeconds }),
		ofStore("edgecache_store_slow_writes_total", counter, "Reports of a write that hangs.", func(s *store.Stats) float64 { return float64(s.SlowWrites) }),
		ofStore("edgecache_store_stalls_total", counter, "Waits of commits for flushes or compactions.", func(s *store.Stats) float64 { return float64(s.Stalls) }),
		ofStore("edgecache_store_background_errors_total", counter, "Flushes and compactions that failed.", func(s *store.Stats) float64 { return float64(s.Background) }),
		ofStore("edgecache_store_read_errors_total", counter, "Reads that failed.", func(s *store.Stats) float64 { return float64(s.ReadErrors) }),
		ofStore("edgecache_store_unreadable_total", counter, "Stored values that cannot be decoded.", func(s *store.Stats) float64 { return float64(s.Unreadable) }),
		ofStore("edgecache_store_refused_total", counter, "Entries not written because the disk is full.", func(s *store.Stats) float64 { return float64(s.Refused) }),
		ofStore("edgecache_store_read_amplification", gauge, "Pebble's tables that one read may search.", func(s *store.Stats) float64 { return float64(s.Engine.ReadAmp) }),
		ofStore("edgecache_store_sublevels", gauge, "Sublevels of Pebble's level 0.", func(s *store.Stats) float64 { return float64(s.Engine.Sublevels) }),
		ofStore("edgecache_store_compaction_debt_bytes", gauge, "Bytes that wait for compaction.", func(s *store.Stats) float64 { return float64(s.Engine.CompactionDebt) }),
		ofStore("edgecache_store_memtable_bytes", gauge, "Size of the memtables.", func(s *store.Stats) float64 { return float64(s.Engine.MemtableBytes) }),
		ofStore("edgecache_store_wal_bytes", gauge, "Size of the write-ahead log.", func(s *store.Stats) float64 { return float64(s.Engine.WALBytes) }),
		ofStore("edgecache_store_obsolete_bytes", gauge, "Size of tables that await deletion.", func(s *store.Stats) float64 { return float64(s.Engine.ObsoleteBytes) }),
		ofStore("edgecache_store_block_cache_bytes", gauge, "Size of the block cache.", func(s *store.Stats) float64 { return float64(s.Engine.CacheBytes) }),
		ofStore("edgecache_store_block_cache_hits_total", counter, "Blocks found in the block cache.", func(s *store.Stats) float64 { return float64(s.Engine.CacheHits) }),
		ofStore("edgecache_store_block_cache_misses_total", counter, "Blocks read from disk.", func(s *store.Stats) float64 { return float64(s.Engine.CacheMisses) }),
		ofStore("edgecache_store_deaths_total", counter, "Broken directories given up.", func(s *store.Stats) float64 { return float64(s.Deaths) }),
	}
}

// ofStore is a family of one value of the store's.
func ofStore(name string, kind prometheus.ValueType, help string, value func(*store.Stats) float64) family {
	return family{name, kind, help, nil, func(s *snapshot, e emit) {
		if s.store != nil {
			e(value(&s.store.stats))
		}
	}}
}

// persistFamilies tell what the cache has to do with its disk.
func persistFamilies() []family {
	return []family{
		ofPersisted("edgecache_cache_disk_pending", gauge, "Entries that wait for the disk.", func(p *cache.Persisted) float64 { return float64(p.Pending) }),
		ofPersisted("edgecache_cache_disk_pending_bytes", gauge, "Size of the entries that wait for the disk.", func(p *cache.Persisted) float64 { return float64(p.PendingBytes) }),
		{"edgecache_cache_disk_writes_total", counter, "Entries written: `entry`, `confirmed` (only its time), `deleted`, `dropped` (too many waited).", []string{"kind"}, func(s *snapshot, e emit) {
			p := &s.cache.Persisted
			e(float64(p.Written), "entry")
			e(float64(p.Confirmed), "confirmed")
			e(float64(p.Deleted), "deleted")
			e(float64(p.Dropped), "dropped")
		}},
		ofPersisted("edgecache_cache_disk_write_errors_total", counter, "Batches that could not be written.", func(p *cache.Persisted) float64 { return float64(p.WriteErrors) }),
		{"edgecache_cache_disk_reads_total", counter, "Reads: `found`, `absent`, `refused` (too old or invalidated), `skipped` (not made, failed or late).", []string{"result"}, func(s *snapshot, e emit) {
			p := &s.cache.Persisted
			e(float64(p.Found), "found")
			e(float64(p.Absent), "absent")
			e(float64(p.Refused), "refused")
			e(float64(p.Skipped), "skipped")
		}},
		ofPersisted("edgecache_cache_unpacked_total", counter, "Evicted entries restored from the scratch file, without a search in the store.", func(p *cache.Persisted) float64 { return float64(p.Unpacked) }),
		ofPersisted("edgecache_cache_disk_loaded_total", counter, "Entries loaded from disk after the start.", func(p *cache.Persisted) float64 { return float64(p.Loaded) }),
	}
}

// ofPersisted is a family of one value of the cache's disk.
func ofPersisted(name string, kind prometheus.ValueType, help string, value func(*cache.Persisted) float64) family {
	return one(name, kind, help, func(s *snapshot) float64 { return value(&s.cache.Persisted) })
}
