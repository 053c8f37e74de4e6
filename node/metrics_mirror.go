package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func mirrorFamilies() []family {
	return []family{
		{"edgecache_mirror_requests_total", counter, "The mirrors' part of all requests.", []string{"registry", "outcome"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				for outcome, n := range stats.Requests {
					e(float64(n), name, outcome)
				}
			}
		}},
		{"edgecache_mirror_fetches_total", counter, "Fetches of handlers, which are not among the requests.", []string{"registry", "outcome"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				for outcome := range stats.Requests {
					e(float64(stats.Fetches[outcome]), name, outcome)
				}
			}
		}},
		{"edgecache_mirror_passed_total", counter, "Reads that bypassed the cache, by reason.", []string{"registry", "reason"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				for reason, n := range stats.Passed {
					e(float64(n), name, reason)
				}
			}
		}},
		{"edgecache_mirror_sent_bytes_total", counter, "Bytes of the bodies sent to clients.", []string{"registry"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				e(float64(stats.Bytes), name)
			}
		}},
		{"edgecache_mirror_connections", gauge, "Open connections of clients.", []string{"registry"}, func(s *snapshot, e emit) {
			for name, stats := range s.mirrors {
				e(float64(stats.Connections), name)
			}
		}},
		{"edgecache_mirror_servers", gauge, "Servers of a balanced origin that are `up` or `left_out`.", []string{"registry", "state"}, func(s *snapshot, e emit) {
			for name, list := range s.node.serverLists() {
				if !list.Balanced() {
					continue
				}
				counts := map[string]float64{registry.ServerUp: 0, registry.ServerLeftOut: 0}
				for _, server := range statusOfServers(list) {
					counts[server.State]++
				}
				for state, n := range counts {
					e(n, name, state)
				}
			}
		}},
		ofBodies("edgecache_mirror_files", gauge, "Bodies from 16 KiB on that have a file, or a part of a segment.", func(s bodies.Stats) int64 { return int64(s.Files) }),
		ofBodies("edgecache_mirror_file_bytes", gauge, "Size of the files of bodies; a part of `edgecache_store_bytes`.", func(s bodies.Stats) int64 { return s.Bytes }),
		ofBodies("edgecache_mirror_files_evicted_total", counter, "Files evicted to keep to `store.max_bytes`.", func(s bodies.Stats) int64 { return s.Evicted }),
		ofBodies("edgecache_mirror_files_damaged_total", counter, "Files that were cut, damaged or deleted.", func(s bodies.Stats) int64 { return s.Damaged }),
	}
}

// ofBodies returns a metric of the files that all mirrors share. It has no value on a node without a mirror.
func ofBodies(name string, kind prometheus.ValueType, help string, value func(bodies.Stats) int64) family {
	return family{name, kind, help, nil, func(s *snapshot, e emit) {
		if len(s.mirrors) > 0 {
			e(float64(value(s.node.cache.Bodies().Stats())))
		}
	}}
}
