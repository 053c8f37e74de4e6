package main

// A section is one table of the manual's page.
type section struct {
	title string
	chart string // the heading of its bars in the chart
	rows  []row
}

// A row says in the manual's words what a figure measures.
type row struct {
	figure, unit string
	what         string
	conditions   string
	bar          string // its label in the chart; "": it has no bar
}

// pageSections returns the figures of the manual's page. A run has entries on
// disk for the restart, and lets clients wait for a change.
func pageSections(entries, clients int) []section {
	waiting := grouped(float64(clients)) + " blocking queries of Consul's API"
	return []section{
		{"Lookups", "Answers a second of edgecache, against other servers", []row{
			{"hit/varnish", "×", "hits a second, against Varnish", "1 KB, no TLS", "against Varnish"},
			{"hit/nginx", "×", "hits a second, against nginx's `proxy_cache`", "1 KB, no TLS", "against nginx"},
			{"hit/redis", "×", "hits a second, against `GET` of Redis", "1 KB, no TLS, no pipelining", "against Redis"},
			{"hit/fasthttp", "×", "hits a second, against a fasthttp handler that looks nothing up", "1 KB, no TLS", "against bare fasthttp"},
			{"dns/unbound", "×", "DNS answers a second, against the faster of unbound and dnsmasq", "A and SRV over UDP, 5 instances", "against unbound, dnsmasq"},
			{"consul-face/consul", "×", "answers of Consul's health API a second, against Consul", "with gzip, 20 instances, no TLS", ""},
			{"outage/hit", "×", "hits a second while the registry is down, against up", "the circuit breaker is open", ""},
			{"near/redis", "×", "reads a second from a Go [near cache](../connect/near.md), against `GET` of Redis", "1 KB, one caller who waits for each answer", ""},
			{"load/wrk", "×", "requests a second that `edgecache load` sends, against wrk", "no TLS", ""},
		}},
		{"Mirrors", "", []row{
			{"mirror/hit", "×", "hits of a [mirror](../connect/http.md) a second, against nginx's `proxy_cache`", "1 KB, no TLS", ""},
			{"mirror/large", "×", "hits of a mirror a second, against nginx's `proxy_cache`", "100 KB, no TLS; nginx uses `sendfile`", ""},
			{"mirror/pass", "×", "requests a second that a mirror passes, against nginx's `proxy_pass`", "1 KB, no TLS; the origin is an nginx on the core of the load", ""},
		}},
		{"WebAssembly plugins", "Hits a second through a WebAssembly filter (verdict cached), against no filter", []row{
			{"filter-rust/hit", "×", "hits a second through a filter in Rust, against no filter", "reorders 20 instances, verdict is cached", "filter in Rust"},
			{"filter-go/hit", "×", "hits a second through a filter in Go, against no filter", "reorders 20 instances, verdict is cached", "filter in Go"},
			{"adapter-go/over", "µs", "time that an adapter in Go adds to a fetch", "8 instances, one HTTP request", ""},
		}},
		{"Changes", "", []row{
			{"consul-change", "ms", "from a write to Consul to the event at a client", "99th percentile, the write included", ""},
			{"etcd-change", "ms", "from a write to etcd to the events at clients of three nodes", "99th percentile, the write included", ""},
			{"blocking/queries", "KB", "memory for each client that waits for a change", waiting + ", equal requests, no TLS", ""},
			{"blocking/apart", "KB", "the same if the requests differ", "each has another header, no TLS", ""},
		}},
		{"Gossip", "", []row{
			{"invalidate/p99", "ms", "until all nodes have confirmed that an invalidation is on their disk", "99th percentile, 16 nodes in one process", ""},
			{"invalidate/memberlist", "×", "time of a broadcast with stock memberlist, against that time", "99th percentile, 16 nodes, `DefaultLANConfig`", ""},
		}},
		{"Disk (Pebble)", "", []row{
			{"restart", "s", "from the start after `kill -9` to the first answer", grouped(float64(entries)) + " entries of 1 KB on disk, registry down, worst round", ""},
			{"invalidations", "a second", "invalidations that are on disk when the call returns", "64 callers in the node's process, no HTTP", ""},
		}},
	}
}
