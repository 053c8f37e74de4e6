package main

// siteFolder begins the names of the figures that share a site.
const siteFolder = "site/"

// siteFigures are in an order in which each site starts once. The small misses come last
// on theirs, because they leave few pages in its memory.
func siteFigures() []figure {
	mix := siteTraffic{folder: pagePaths, passes: 0.1, misses: 0.1}
	missesOf := func(folder string) siteTraffic { return siteTraffic{folder: folder, misses: 1} }
	return []figure{
		{"site/hit", "two browsers' hits among 1 000 packed pages of 30 KB, with a full memory and store, against the best of nginx, Traffic Server, HAProxy and Varnish", "", nil, siteTraffic{folder: pagePaths}.on(plainSite)},
		{"site/user", "the same for a page of 1 KB with a session's cookie, which all servers pass", "≥ 0.5", atLeast(0.5), siteTraffic{folder: sitePath, loggedIn: true}.on(plainSite)},
		{"site/mix", "packed pages with 80 % hits, 10 % passes and 10 % misses", "", nil, mix.on(plainSite)},
		{"site/miss", "misses of pages of 30 KB that come without Content-Encoding, and do not pack", "", nil, missesOf(plainPagePaths).on(plainSite)},
		{"site/miss-packed", "misses of pages that the origin has packed to 30 KB", "", nil, missesOf(pagePaths).on(plainSite)},
		{"site/tail", "99th percentile of 3 500 hits a second beside 500 misses, all of packed pages, of the best peer over ours", "≥ 0.33", atLeast(0.33), ofSite(tailP99)},
		{"site/memory", "MiB of peak resident memory with 256 MiB of cache, after the traffic so far", "≤ 410 MiB", atMost(410), ofSite(siteMemory)},
		{"site/miss-small", "misses of 1 KB", "", nil, missesOf(sitePath).on(plainSite)},
		{"site/mix-http2", "the requests of site/mix over HTTP/2 and TLS, without Varnish", "", nil, mix.on(http2Site)},
		{"site/miss-cluster", "the misses of site/miss on three members, against a lone node", "≥ 0.4", atLeast(0.4), missesOf(plainPagePaths).on(clusterSite)},
	}
}
