package main

import "slices"

// figures returns all figures in the order in which they are measured.
func figures() []figure {
	return slices.Concat(
		servingFigures(),
		siteFigures(),
		clientFigures(),
		protocolFigures(),
		pluginFigures(),
		scriptFilterFigures(),
		handlerFigures(),
		shippedFigures(),
		strainFigures(),
		changeFigures(),
		diskFigures(),
		clusterFigures(),
		residentFigures(),
	)
}

func servingFigures() []figure {
	return []figure{
		{"hit/fasthttp", "view=record hit of 1 KB against a bare fasthttp handler that writes the same answer", "≥ 0.90", atLeast(0.90), contest{ours: plainHits(""), peers: []starter{bareHits}}},
		{"hit/nginx", "view=document hit of 1 KB against nginx's proxy_cache hit", "≥ 1.1", atLeast(1.1), hits.contest()},
		{"hit/two-cores", "the same with two cores for each server, one of which the load uses too", "≥ 1.0", atLeast(1), hits.contest().onTwoCores()},
		{"hit/varnish", "view=document hit of 1 KB against Varnish's hit", "≥ 2.0", atLeast(2), contest{ours: documentHits, peers: []starter{varnishHits}}},
		{"hit/redis", "view=document hit of 1 KB against Redis GET of the same bytes", "≥ 1.0", atLeast(1), contest{ours: documentHits, peers: []starter{redisGets}}},
		{"tls/nginx", "the hits of hit/nginx over TLS 1.3, on connections that stay open", "≥ 1.2", atLeast(1.2), contest{ours: nodeOverTLS, peers: []starter{nginxOverTLS}, lasting: true}},
		{"connect/nginx", "the hits of hit/nginx with a new connection for each, without TLS", "≥ 0.7", atLeast(0.7), connects.contest()},
		{"miss/nginx", "lookups of new names, which are fetched and stored, against nginx's proxy_cache", "≥ 0.7", atLeast(0.7), misses.contest()},
		{"zipf/nginx", "Zipf lookups of 64 000 documents of 1 KB with 32 MiB of memory against nginx's proxy_cache", "≥ 1.0", atLeast(1), zipf.contest()},
		{"zipf/tight", "the same with 6 MiB, a tenth of the documents' bytes", "", nil, zipfTight.contest()},
		{"mirror/hit", "a mirror's hit of 1 KB against nginx's proxy_cache hit", "≥ 1.1", atLeast(1.1), hits.ofMirror().contest()},
		{"mirror/http2", "the same over HTTP/2 and TLS 1.3, with 8 streams on each of 8 connections", "≥ 1.3", atLeast(1.3), http2Hits{streams: 8}.contest()},
		{"mirror/http2-single", "the same with one stream on each of 64 connections", "≥ 1.0", atLeast(1), http2Hits{streams: 1}.contest()},
		{"mirror/browser", "the hit of mirror/hit with a browser's headers and cookies, under the profile site", "≥ 1.0", atLeast(1), browserHits.contest()},
		{"mirror/browser-http2", "the same with the connections of mirror/http2", "≥ 1.0", atLeast(1), browserHits.overHTTP2(8).contest()},
		{"mirror/token", "the hit of mirror/hit with a bearer token, under the profile api", "≥ 1.0", atLeast(1), tokenHits.contest()},
		{"mirror/large", "the hit of mirror/hit with 100 KB", "≥ 0.9", atLeast(0.9), largeHits.contest()},
		{"mirror/no-gzip", "the same with 20 KB of JSON that the origin can compress, for a client without gzip", "≥ 1.1", atLeast(1.1), withoutGzip.contest()},
		{"mirror/connect", "the load of connect/nginx for a mirror", "≥ 0.7", atLeast(0.7), connects.ofMirror().contest()},
		{"mirror/zipf", "the load of zipf/nginx for a mirror", "≥ 1.0", atLeast(1), zipf.ofMirror().contest()},
		{"mirror/disk", "a mirror's hits among 2 560 bodies of 100 KB with 32 MiB of memory against the better of nginx and Traffic Server", "≥ 0.7", atLeast(0.7), largeOnDisk.withTrafficServer(room{memory: 32, store: 512})},
		{"mirror/file", "a mirror's hits of 100 MB against nginx's proxy_cache", "≥ 0.95", atLeast(0.95), hugeOnDisk.contest()},
		{"mirror/download", "the same for one download at a time, each on a new connection", "≥ 0.95", atLeast(0.95), singleDownloads(0)},
		{"mirror/download-rested", "the same for files that nobody has asked for in a minute", "≥ 0.95", atLeast(0.95), singleDownloads(downloadRest)},
		{"mirror/pass", "requests for 1 KB that a mirror passes against nginx's proxy_pass", "≥ 0.7", atLeast(0.7), passes.contest()},
		{"mirror/pass-two", "the same for an origin with two servers", "≥ 0.6", atLeast(0.6), passes.withSpare().contest()},
		{"mirror/pass-caddy", "the requests of mirror/pass against Caddy", "", nil, passes.againstProxies(passes.startProxy("Caddy", caddy))},
		{"mirror/pass-traefik", "the same against Traefik", "", nil,
			passes.againstProxies(passes.startProxy("Traefik", traefik()), passes.startProxy("Traefik, fastProxy", traefik("--experimental.fastproxy")))},
		{"mirror/pass-varnish", "the same against Varnish", "", nil, passes.againstProxies(passes.startCache("Varnish", startSiteVarnish, plainSite.room))},
		{"idle/data", "KB of resident memory for each of 10 000 idle connections to the data port that have made one request", "≤ 2 KB", atMost(2), by(hits.idleMemory)},
		{"idle/mirror", "the same at a mirror", "≤ 2 KB", atMost(2), by(hits.ofMirror().idleMemory)},
		{"memory/own", "MiB that a mirror with 1 000 responses of 1 KB holds itself, without the pages of the program", "", nil, by(ownMemory)},
		{"memory/cold", "KB of cache.memory for each service of 1 KB that was looked up once", "≤ 1.5 KB", atMost(1.5), by(coldMemory)},
		{"memory/readers", "MiB that 100 readers of a body of 2 GB add to a mirror's resident memory", "≤ 64 MiB", atMost(64), by(readersMemory)},
	}
}

func clientFigures() []figure {
	return []figure{
		{"load/wrk", "answers a second that `edgecache load` gets from a node against wrk", "≥ 0.90", atLeast(0.90), by(loadWrk)},
		{"overload/goodput", "answers a second to three times as many requests as a node can answer, against the most that it answers", "≥ 0.90", atLeast(0.90), by(overloadGoodput)},
		{"near/redis", "time of Redis GET of 1 KB over that of a hit in a near cache", "≥ 500", atLeast(500), by(nearRedis)},
		{"near/tracked", "the same with a client of Redis that has a cache of its own", "≥ 1.0", atLeast(1), by(nearTracked)},
		{"near/change", "99th percentile of the milliseconds from a change until three processes with near caches have the new value", "≤ 50 ms", atMost(50), by(nearChange)},
	}
}

func protocolFigures() []figure {
	return []figure{
		{"hit/selected", "?tag= that keeps five of six instances against no selection", "≥ 0.8", atLeast(0.8), contest{ours: plainHits("?tag=v1"), peers: []starter{plainHits("")}}},
		{"hit/resolved", "a name resolved through the second of two registries against the only one", "≥ 0.95", atLeast(0.95), contest{ours: resolvedHits, peers: []starter{plainHits("")}}},
		{"a2a/card", "an agent's card where A2A clients look for it against the same bytes over /v1", "≥ 0.90", atLeast(0.90), contest{ours: cardHits("/a2a/trip/.well-known/agent-card.json"), peers: []starter{cardHits("/v1/services/trip?kind=agent&view=document")}}},
		{"mcp/latest", "a server's latest version over the API of MCP registries against the same bytes over /v1", "≥ 0.90", atLeast(0.90), contest{ours: mcpHits(false), peers: []starter{mcpHits(true)}, lasting: true}},
		{"mcp/page", "milliseconds of a page of 100 of 20 000 MCP servers", "≤ 1 ms", atMost(1), by(mcpPage)},
		{"mcp/official", "a server's latest version against the official registry, which has 300 servers", "", nil, by(mcpOfficial)},
		{"consul-face/consul", "the health of a service with 20 instances over Consul's API against a real Consul agent", "≥ 10", atLeast(10), consulHealth("")},
		{"consul-face/gzip", "the same for a client that takes gzip, as Consul's own does", "≥ 40", atLeast(40), consulHealth("Accept-Encoding: gzip")},
		{"consul-face/bare", "the same against a bare fasthttp handler that writes the same answer", "≥ 0.90", atLeast(0.90), contest{ours: consulHealth("").ours, peers: []starter{consulBare}, lasting: true}},
		{"consul-face/change", "99th percentile of the milliseconds from a write to a real Consul to the answer of a blocking query", "≤ 50 ms", atMost(50), by(consulBlocked)},
		{"consul-catalog/services", "/v1/catalog/services of 1 000 services on 50 machines against a real Consul agent", "≥ 10", atLeast(10), consulCatalog("/v1/catalog/services")},
		{"consul-catalog/nodes", "the same for /v1/catalog/nodes", "≥ 10", atLeast(10), consulCatalog("/v1/catalog/nodes")},
		{"consul-catalog/node", "the same for one machine", "≥ 10", atLeast(10), consulCatalog("/v1/catalog/node/machine-1")},
		{"consul-catalog/critical", "the same for the 10 checks that fail", "≥ 10", atLeast(10), consulCatalog("/v1/health/state/critical")},
		{"consul-catalog/any", "the same for all checks", "≥ 10", atLeast(10), consulCatalog("/v1/health/state/any")},
		{"dns/unbound", "A and SRV queries of a service with 5 instances against the fastest of unbound, dnsmasq and CoreDNS with the same records", "≥ 1.0", atLeast(1), dnsContest()},
		{"dns/p99", "99th percentile of the time of such queries, 10 000 a second, over that of the quickest of them", "≤ 1.0", atMost(1), by(dnsP99)},
	}
}

func pluginFigures() []figure {
	return []figure{
		{"filter-c/hit", "a zone filter in C that keeps and reorders 20 instances, for 50 services in turn and clients in 12 zones, against no filter", "≥ 0.90", atLeast(0.90), filterHit("c")},
		{"filter-rust/hit", "the same in Rust", "≥ 0.90", atLeast(0.90), filterHit("rust")},
		{"filter-as/hit", "the same in AssemblyScript", "≥ 0.90", atLeast(0.90), filterHit("as")},
		{"filter-go/hit", "the same in Go", "≥ 0.85", atLeast(0.85), filterHit("go")},
		{"adapter-go/over", "microseconds that a lookup through an adapter in Go costs over its one HTTP request", "≤ 150 µs", atMost(150), by(adapterOver("go"))},
		{"adapter-rust/over", "the same in Rust", "≤ 50 µs", atMost(50), by(adapterOver("rust"))},
		{"adapter-as/over", "the same in AssemblyScript", "≤ 50 µs", atMost(50), by(adapterOver("as"))},
		{"adapter-c/over", "the same in C", "≤ 50 µs", atMost(50), by(adapterOver("c"))},
		costsAtMost("adapter/poll", "a script's poll of 20 000 services, of which one has changed, against that of httpjson", 2.5, largePolls()),
		{"filter-go/start", "milliseconds from exec to the first answer through a filter in Go that was compiled before", "≤ 60 ms", atMost(60), by(filterStart)},
		{"tools/start", "seconds from exec until the tools of 400 MCP servers are known, while 50 others hang and 50 refuse", "≤ 5 s", atMost(5), by(toolsStart)},
		{"tools/search", "milliseconds of a search over these servers", "≤ 1 ms", atMost(1), by(toolsSearch)},
		{"hostile/hit", "hits through a filter while eight clients keep another service's filter in an endless loop, against hits alone", "≥ 0.9", atLeast(0.9), by(hostileHit)},
		{"fuel/plain", "time of a guest's call bounded by fuel over one without a bound, of the worst of three guests", "≤ 1.3", atMost(1.3), by(fuelPlain)},
		{"fuel/context", "time of the same over one bounded by wazero's context option", "≤ 0.2", atMost(0.2), by(fuelContext)},
	}
}

func strainFigures() []figure {
	return []figure{
		{"costly/hit", "99th percentile of lookups while clients send the costliest requests there are over that of the same lookups alone", "≤ 2", atMost(2), by(costlyHit)},
		{"costly/memory", "MiB of memory that the node takes at most meanwhile", "≤ 768", atMost(768), by(costlyMemory)},
		{"outage/hit", "hits with the registry down against up", "≥ 0.95", atLeast(0.95), by(outageHit)},
		{"outage/p99", "99th percentile of those hits, down over up", "≤ 1.2", atMost(1.2), by(outageP99)},
		{"sick/p99", "99th percentile of lookups of 1 000 services while ten of the same registry are asked for that cannot be read, over that without", "≤ 1.2", atMost(1.2), by(sickP99)},
		{"wake", "until the last of 10 000 waiters was answered after the end of the fill, in the cache", "≤ 50 ms", atMost(50), by(wake)},
		{"wake/http", "the same over 10 000 connections, until the last answer was read", "", nil, by(wakeHTTP)},
		{"slow/waiting", "KB of memory that each of 10 000 clients costs while it waits for an answer of 1 MB", "≤ 20 KB", atMost(20), by(slowWaiting)},
		{"slow/reading", "the same while it reads the answer slowly", "≤ 20 KB", atMost(20), by(slowReading)},
		{"blocking/queries", "KB of memory that each of 10 000 blocking queries of Consul's API costs while it waits, if all are the same", "≤ 20 KB", atMost(20), by(blocking(func(c *blockingCost) []float64 { return c.queries }))},
		{"blocking/apart", "the same if each query has another header", "≤ 20 KB", atMost(20), by(blocking(func(c *blockingCost) []float64 { return c.apart }))},
		{"blocking/streams", "the same for each of 10 000 streams of events", "≤ 20 KB", atMost(20), by(blocking(func(c *blockingCost) []float64 { return c.streams }))},
		{"blocking/change", "milliseconds from a change of a file until all 20 000 clients have it", "≤ 200 ms", atMost(200), by(blocking(func(c *blockingCost) []float64 { return c.change }))},
		{"blocking/gone", "seconds until the node has noticed that all of them are gone", "≤ 30 s", atMost(30), by(blocking(func(c *blockingCost) []float64 { return c.gone }))},
		{"coalesce", "calls of the registry, which answers after 1 s, for 10 000 requests over 150 connections on 3 nodes", "= 1", func(v float64) bool { return v == 1 }, by(coalesce)},
	}
}

func changeFigures() []figure {
	return []figure{
		{"consul-change", "99th percentile from a write to a real Consul to the event of a watch on the node", "≤ 50 ms", atMost(50), by(consulChange)},
		{"kafka-change", "99th percentile of the milliseconds from a message in a real Kafka until each of three nodes answers with the new content", "≤ 100 ms", atMost(100), by(kafkaChange)},
		{"kafka-rate/hit", "hits while 20 000 messages a second say that something changed against hits while none come", "≥ 0.8", atLeast(0.8), by(kafkaRate)},
		{"nats-change", "99th percentile from a message in a real NATS to the event of a watch on the last of three nodes", "≤ 50 ms", atMost(50), by(natsChange)},
		{"nats-behind", "seconds that three nodes are behind after 10 s of 20 000 messages a second", "≤ 0.5 s", atMost(0.5), by(natsBehind)},
		{"redis-change", "99th percentile from a SET to the answer with the new value of the last of three nodes", "≤ 20 ms", atMost(20), by(redisChange)},
		{"redis-rate", "changed keys a second that a follower passes on to three nodes", "", nil, by(redisRate)},
		{"etcd-change", "99th percentile from a write to a real etcd to the events of watches on all nodes of three", "≤ 50 ms", atMost(50), by(etcdChange)},
		{"kubernetes-change", "99th percentile from a real Kubernetes API server's answer to a write until watches on all of three nodes show the change", "≤ 50 ms", atMost(50), by(kubernetesChange)},
		{"kubernetes-warm", "seconds from exec until 5 000 services of 20 instances each are loaded from a real Kubernetes API server", "≤ 10 s", atMost(10), by(kubernetesWarm)},
		{"kubernetes-memory", "bytes of live heap for each of these instances", "≤ 1024", atMost(1024), by(kubernetesMemory)},
	}
}

func diskFigures() []figure {
	return []figure{
		{"restart", "seconds from exec to the first 200, a million entries of 1 KB on disk after kill -9, every registry down", "≤ 2 s", atMost(2), by(restart)},
		{"restart/memory", "resident memory of that node once all names were looked up over that of the one that was killed", "≤ 1.2", atMost(1.2), by(restartMemory)},
		{"disk-fill/hit", "hits while 1 000 new names a second are looked up, fetched and written to disk against hits alone", "≥ 0.85", atLeast(0.85), by(diskFillHit)},
		{"disk-fill/disk", "hits while 10 000 new entries a second come without a fetch and are written to disk against the same without a disk", "≥ 0.8", atLeast(0.8), by(diskFillDisk)},
		{"slow-disk/hit", "99th percentile of hits where each operation of the disk takes 100 ms over that with a quick one", "≤ 1.2", atMost(1.2), by(slowDiskHit)},
		{"invalidations", "durable invalidations a second, 64 callers with one name each", "≥ 50 000", atLeast(50_000), by(invalidationsRate)},
		{"invalidations/p99", "99th percentile of their milliseconds", "≤ 20 ms", atMost(20), by(invalidationsP99)},
		{"tag-effect", "milliseconds from the fsync of a tag's invalidation until none of 100 000 entries is fresh and the caller knows", "≤ 1 ms", atMost(1), by(tagEffect)},
	}
}

func clusterFigures() []figure {
	return []figure{
		{"invalidate/memberlist", "99th percentile until the last of 16 nodes has an invalidation, of stock memberlist over ours, which is logged", "≥ 10", atLeast(10), by(invalidateMemberlist)},
		{"invalidate/p50", "median of our milliseconds until all 16 have logged it and the caller knows", "≤ 5 ms", atMost(5), by(invalidateP50)},
		{"invalidate/p99", "99th percentile of those", "≤ 50 ms", atMost(50), by(invalidateP99)},
		{"wait-all/p99", "99th percentile of the milliseconds of wait=all over HTTP with 16 processes", "≤ 100 ms", atMost(100), by(waitAll)},
		{"quorum/rate", "invalidations a second that a majority of three nodes has logged, 512 callers", "≥ 30 000", atLeast(30_000), by(quorumRate)},
		{"heal/p99", "worst of the milliseconds from the end of a node's isolation until all three have logged the same", "≤ 1000 ms", atMost(1000), by(heal)},
		{"missed/synced", "seconds from the start of a node that missed 900 000 invalidations until it is synced and lacks none", "≤ 10 s", atMost(10), by(missed)},
		{"missed-more/synced", "the same with 1 500 000, more than journals keep", "≤ 10 s", atMost(10), by(missedMore)},
	}
}

func residentFigures() []figure {
	return []figure{
		{"resident/5000", "peak resident set with every protocol in use over twice cache.memory and 256 MiB, with 5 000 services of 50 instances", "≤ 1", atMost(1), by(estate{services: 5000, instances: 50}.resident)},
		{"resident/50000", "the same with 50 000 services of 5 instances", "≤ 1", atMost(1), by(estate{services: 50_000, instances: 5}.resident)},
		{"resident/file", "the same with 50 000 services of 3 instances in a file", "≤ 1", atMost(1), by(estate{services: 50_000, instances: 3, inFile: true}.resident)},
		{"bytes-per-entry", "live heap of a million services of one instance each, without key, document and answer", "≤ 1000", atMost(1000), by(bytesPerEntry)},
	}
}
