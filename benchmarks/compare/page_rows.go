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

// ofTheRule is the unit of resident/*, whose rows also show the peaks.
const ofTheRule = "of twice `cache.memory` plus 256 MiB"

// pageSections returns the figures of the manual's page. A run has entries on
// disk for the restart, and lets clients wait for a change.
func pageSections(entries, clients int) []section {
	waiting := grouped(float64(clients)) + " blocking queries of Consul's API"
	const (
		zipfConditions = "64 000 names of 1 KB, 32 MiB"
		zoneConditions = "reorders 20 instances; 50 services in turn, 12 zones; verdicts are cached"
		nearConditions = "one zone of 100 instances; 50 services in turn, 12 values"
	)
	return []section{
		{"Lookups", "Lookups, against other servers", []row{
			{"hit/nginx", "×", "a hit, against nginx's `proxy_cache`", "1 KB", "hit, nginx"},
			{"hit/two-cores", "×", "a hit on two cores, against nginx with two workers", "1 KB; the load shares one of the cores", ""},
			{"hit/varnish", "×", "a hit, against Varnish", "1 KB", "hit, Varnish"},
			{"hit/redis", "×", "a hit, against `GET` of Redis", "1 KB, no pipelining", "hit, Redis"},
			{"hit/fasthttp", "×", "a hit, against a fasthttp handler that looks nothing up", "1 KB", ""},
			{"tls/nginx", "×", "a hit over TLS, against nginx", "1 KB, open connections", ""},
			{"connect/nginx", "×", "a hit with a new connection, against nginx", "1 KB", "new connection, nginx"},
			{"zipf/nginx", "×", "Zipf lookups of more than memory holds, against nginx", zipfConditions, "beyond memory, nginx"},
			{"zipf/tight", "×", "the same with a tenth of the documents' bytes as memory", "64 000 names of 1 KB, 6 MiB", ""},
			{"miss/nginx", "×", "a miss, against nginx", "1 KB", "miss, nginx"},
			{"dns/unbound", "×", "a DNS answer, against the faster of unbound and dnsmasq", "A and SRV over UDP, 5 instances", "DNS, unbound or dnsmasq"},
			{"consul-face/consul", "×", "an answer of Consul's health API, against Consul", "20 instances, no gzip", ""},
			{"consul-face/gzip", "×", "the same with gzip, which Consul's Go client asks for", "20 instances", ""},
			{"consul-catalog/services", "×", "the list of all services, against Consul", "1 000 services on 50 machines", ""},
			{"consul-catalog/critical", "×", "the list of the failing checks, against Consul", "10 checks among those services", ""},
			{"outage/hit", "×", "hits while the registry is down, against up", "the circuit breaker is open", ""},
			{"near/redis", "×", "reads from a Go [near cache](../connect/near.md), against `GET` of Redis", "1 KB, one caller who waits for each answer", ""},
			{"load/wrk", "×", "requests that `edgecache load` sends, against wrk", "one core", ""},
		}},
		{"Mirrors", "A mirror, against nginx; from disk also Traffic Server", []row{
			{"mirror/hit", "×", "a hit of a [mirror](../connect/http.md), against nginx's `proxy_cache`", "1 KB", "hit, 1 KB"},
			{"mirror/http2", "×", "the same over HTTP/2 and TLS", "1 KB, 8 streams on each of 8 connections", ""},
			{"mirror/http2-single", "×", "the same with one request at a time on a connection", "1 KB, 64 connections", ""},
			{"mirror/browser", "×", "a browser's hit under the profile `site`, against nginx", "1 KB, 14 headers and 4 cookies of analytics, HTTP/1.1", ""},
			{"mirror/browser-http2", "×", "the same over HTTP/2 and TLS", "8 streams on each of 8 connections", "browser's hit, HTTP/2"},
			{"mirror/token", "×", "a hit with a bearer token under the profile `api`, against nginx", "1 KB of JSON, 5 headers", "hit with a token"},
			{"mirror/no-gzip", "×", "a hit for a client without gzip, against nginx", "20 KB of JSON that the origin can compress", "hit without gzip, 20 KB"},
			{"mirror/large", "×", "a larger hit from memory, against nginx", "100 KB", "hit, 100 KB"},
			{"mirror/zipf", "×", "Zipf requests for more than memory holds, against nginx", zipfConditions, "beyond memory, 1 KB"},
			{"mirror/disk", "×", "a hit from disk, against nginx and Traffic Server", "2 560 names of 100 KB, 32 MiB, 8 connections", "from disk, 100 KB"},
			{"mirror/file", "×", "a hit of a large body from disk, against nginx", "100 MB, 4 connections", "from disk, 100 MB"},
			{"mirror/download", "×", "the same for one download at a time", "100 MB", ""},
			{"mirror/download-rested", "×", "the same after a minute without requests", "100 MB", ""},
			{"shipped/unit", "×", "a hit from disk under the systemd unit's seccomp filter, against the bare program", "as `mirror/disk`", ""},
			{"shipped/overlay", "×", "the same with the data on a container's overlayfs", "as `mirror/disk`", ""},
			{"shipped/tmpfs", "×", "the same with the data on tmpfs", "as `mirror/disk`", ""},
			{"mirror/pass", "×", "a request that bypasses the cache, against nginx's `proxy_pass`", "1 KB", "pass"},
			{"mirror/pass-two", "×", "the same for an origin with two servers", "1 KB; the second server is a backup", ""},
			{"mirror/pass-caddy", "×", "the same with one server, against Caddy", "1 KB", ""},
			{"mirror/pass-traefik", "×", "the same against Traefik", "1 KB", ""},
			{"mirror/pass-varnish", "×", "the same against Varnish", "1 KB", ""},
		}},
		{"A web site", "A web site's traffic, against the best peer", []row{
			{"site/hit", "×", "a page's hit from memory, against the best peer", "1 000 pages, packed to 30 KB", "hit"},
			{"site/mix", "×", "80 % hits, 10 % passes and 10 % misses", "packed to 30 KB, HTTP/1.1", "mix"},
			{"site/mix-http2", "×", "the same over HTTP/2 and TLS", "32 streams on one connection for each browser", "mix over HTTP/2"},
			{"site/user", "×", "a logged-in user's request, which passes", "1 KB, one URL", "pass of a user"},
			{"site/miss-packed", "×", "a packed page's miss", "130 KB, packed to 30 KB", "miss, packed page"},
			{"site/miss", "×", "a plain page's miss", "30 KB", "miss, plain page"},
			{"site/miss-small", "×", "a small miss", "1 KB", "miss, 1 KB"},
			{"site/miss-cluster", "×", "the miss of `site/miss` on three members together, against a lone node", "each has 32 MiB of memory and a store of 128 MiB", ""},
			{"site/tail", "×", "99th percentile of hits beside misses, against the best peer", "4 000 requests a second for packed pages, each eighth a miss", ""},
			{"site/memory", "MiB", "peak resident memory, against the smallest peer", "256 MiB of cache; nginx has the kernel's page cache instead, which does not count", ""},
		}},
		{"Memory", "", []row{
			{"memory/own", "MiB", "resident memory that a mirror holds itself, against nginx", "after hits among 1 000 responses of 1 KB", ""},
			{"memory/cold", "KB", "`cache.memory` for each service that was looked up once", "1 KB, 6 instances; 16 000 names, 16 MiB", ""},
			{"idle/data", "KB", "resident memory for each idle connection, against nginx", "10 000 connections, one request each, no TLS", ""},
			{"idle/mirror", "KB", "the same at a mirror", "10 000 connections, one request each, no TLS", ""},
			{"memory/readers", "MiB", "what 100 readers of one body add to a mirror's peak resident memory", "2 GB, during the download and after it; 99 of them read slowly, and leave when the first has all", ""},
			{"resident/5000", ofTheRule, "peak memory of the process, with every protocol in use", "5 000 services of 50 instances", ""},
			{"resident/50000", ofTheRule, "the same with more names", "50 000 services of 5 instances", ""},
			{"resident/file", ofTheRule, "the same with a `file` registry, which the node holds whole", "50 000 services of 3 instances", ""},
		}},
		{"WebAssembly plugins", "Hits through a WebAssembly filter (verdict cached), against no filter", []row{
			{"filter-rust/hit", "×", "a hit through a filter in Rust, against no filter", zoneConditions, "filter in Rust"},
			{"filter-go/hit", "×", "a hit through a filter in Go, against no filter", zoneConditions, "filter in Go"},
			{"filter/services", "×", "a cacheable script's filter for 50 services in turn, against one service", "one zone of 100 instances", ""},
			{"filter/values", "×", "the same for 12 values of a header, against one value", "one zone of 100 instances", ""},
			{"filter/nginx", "×", "the same for both, against nginx with Lua or njs", nearConditions, ""},
			{"filter/nginx-run", "×", "the same, not cached", nearConditions, ""},
			{"filter/workerd-run", "×", "the same, not cached, against workerd", nearConditions, ""},
			{"hostile/hit", "×", "hits while eight calls of another name's filter loop endlessly, against hits alone", "the node has one core", ""},
			{"adapter-go/over", "µs", "time that an adapter in Go adds to a fetch", "8 instances, one HTTP request", ""},
			{"adapter/poll", "×", "a script's poll, against that of `httpjson`", "20 000 services of 3 instances; one has changed", ""},
		}},
		{"Handlers", "", []row{
			{"handler/redirect", "×", "a cached redirect of a [handler](../extend/handlers.md), against nginx with Lua or njs", "a script", ""},
			{"handler/edit", "×", "a cached result that changes a body, against nginx's `proxy_cache` before njs", "1 KB of JSON", ""},
			{"handler/join", "×", "a cached join, against the same", "two responses of 1 KB", ""},
			{"handler/forward-run", "×", "an uncached script that passes a hit on, against Lua or njs", "1 KB; 16 connections", ""},
			{"handler/redirect-run", "×", "an uncached redirect, against Lua or njs", "both scripts run; 16 connections", ""},
			{"handler/edit-run", "×", "an uncached changed body, against Lua or njs", "1 KB of JSON, which is a hit on both sides; 16 connections", ""},
			{"handler/join-run", "×", "an uncached join, against Lua or njs", "two hits of 1 KB; 16 connections", ""},
			{"handler/hono-run", "×", "the changed body behind Hono with CORS, not cached, against njs without a library", "1 KB of JSON; 16 connections", ""},
			{"handler/jwt-known", "×", "a hit behind the recipe `jwt`, against nginx's `auth_request` with cached verdicts", "ES256, 200 known tokens", ""},
			{"handler/jwt-new", "×", "the same with a new token in each request, against njs", "ES256; 16 connections", ""},
			{"handler/jwt", "×", "a hit behind the recipe `jwt`, against a hit without a handler", "ES256, 200 known tokens", ""},
			{"handler/hit", "×", "a cached result, against a hit without a handler", "1 KB", ""},
			{"handler/forward", "×", "an uncached script that passes a hit on, against no handler", "1 KB; 16 connections", ""},
			{"handler/rust", "×", "the same in Rust", "1 KB; 16 connections", ""},
		}},
		{"Scripts, against workerd", "", workerdRows()},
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
			{"disk-fill/hit", "×", "hits while 1 000 new names a second are fetched and written to disk, against hits alone", "all on one core", ""},
		}},
	}
}

func workerdRows() (rows []row) {
	for _, s := range workerdTasks {
		rows = append(rows,
			row{"workerd/" + s.name, "×", s.what + ", cached", "results in a `Map`", ""},
			row{"workerd/" + s.name + "-run", "×", "the same, not cached", "both scripts run", ""})
	}
	return append(rows,
		row{"workerd/jwt", "×", "a hit behind the recipe `jwt`", "ES256, 200 known tokens", ""},
		row{"workerd/jwt-new", "×", "the same with a new token in each request", "ES256", ""})
}
