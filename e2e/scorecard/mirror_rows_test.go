//go:build linux

package scorecard_test

import (
	"fmt"
	"net/http"
	"slices"
	"time"
)

// mirrorRows has budgets that follow from the traffic. A response with a TTL costs one call for
// each user that must be kept apart, any other costs one for each read, and no body is sent twice.
func mirrorRows() []row {
	return slices.Concat(downloadRows(), packageRows(), dashboardRows(), browserRows(), apiRows())
}

// several returns n resources whose paths have their number.
func several(n int, r resource) (all []resource) {
	format := r.path
	for i := range n {
		r.path = fmt.Sprintf(format, i)
		all = append(all, r)
	}
	return all
}

func downloadRows() []row {
	images := users{client: docker, other: containerd, recipe: "images", resources: slices.Concat(
		several(2, resource{path: "/v2/app/manifests/v%d", mediaType: manifestType, size: kib}),
		several(2, resource{path: "/v2/app/manifests/sha256:%064d", mediaType: manifestType, size: kib}),
		several(4, resource{path: "/v2/app/blobs/sha256:%064d", mediaType: binaryType, size: 256 * kib, cacheControl: "max-age=31536000"}))}
	bucket := users{recipe: "downloads", client: boto3, other: sends("User-Agent: curl/7.88.1", "Accept: */*"), timeout: time.Minute, resources: append(
		several(2, resource{path: "/bucket/%d.json", mediaType: jsonType, size: kib}),
		resource{path: "/bucket/data.parquet", mediaType: binaryType, size: 9 * mib})}
	models := users{recipe: "models", client: huggingfaceHub, timeout: 10 * time.Second,
		resources: several(3, resource{path: "/model/%d.json", mediaType: jsonType, size: kib})}
	return []row{
		// A changed manifest costs a HEAD and a GET, because registries count only GET as a pull.
		{"Docker, containerd", true, images.play, budget{start: cost{46, 1028 * kib}, change: cost{5, kib}, recovery: cost{6, kib}}},
		{"S3: boto3, curl", false, bucket.play, budget{start: cost{140, 9*mib + 2*kib}, change: cost{8, kib}, recovery: cost{21, kib}}},
		{"huggingface_hub", false, models.play, budget{start: cost{240, 3 * kib}, change: cost{16, kib}, recovery: cost{33, kib}}},
	}
}

func packageRows() []row {
	const immutable = "public, max-age=31536000, immutable"
	python := users{client: pip, other: uv, recipe: "pip", resources: slices.Concat(
		several(4, resource{path: "/simple/lib%d/", mediaType: simpleType, size: 4 * kib, cacheControl: "public, max-age=600", vary: "Accept"}),
		several(3, resource{path: "/files/lib%d.whl", mediaType: binaryType, size: 64 * kib, cacheControl: immutable}),
		[]resource{{path: "/files/large.whl", mediaType: binaryType, size: 3 * mib, cacheControl: immutable}})}
	week, full := python, python
	week.other, week.unused = nil, 7*24*time.Hour
	full.other, full.diskFull = nil, 96
	// pip has each index revalidated.
	installs := budget{start: cost{84, 3280 * kib}, change: cost{4, 4 * kib}, recovery: cost{13, 4 * kib}}

	nuget := users{recipe: "nuget", timeout: 100 * time.Second,
		client: sends("User-Agent: NuGet .NET Core MSBuild Task/6.11.0", "X-NuGet-Client-Version: 6.11.0", "X-NuGet-Session-Id: {session}", "Accept-Encoding: gzip, deflate"),
		resources: slices.Concat(
			several(4, resource{path: "/flat/lib%d/index.json", mediaType: jsonType, size: kib}),
			several(4, resource{path: "/flat/lib%d/1.0.0/lib.nupkg", mediaType: binaryType, size: 64 * kib, cacheControl: "max-age=86400"}))}
	return []row{
		{"pip, uv", true, python.play, installs},
		{"pip, idle for a week", true, week.play, installs},
		{"pip, disk 96 % full", true, full.play, installs},
		{"NuGet", false, nuget.play, budget{start: cost{84, 260 * kib}, change: cost{4, kib}, recovery: cost{13, kib}}},
	}
}

func dashboardRows() []row {
	gets := users{client: grafana(http.MethodGet), timeout: 30 * time.Second}
	for _, route := range []string{"query", "series", "labels", "query_range"} {
		gets.resources = append(gets.resources, resource{path: "/api/v1/" + route, mediaType: jsonType, size: 4 * kib})
	}
	posts := gets
	posts.client, posts.nginx = grafana(http.MethodPost), "proxy_cache_methods POST;"
	posts.setting = `rules: [{path: "*", invalidate: none}]`
	// Prometheus sends neither a TTL nor a validator.
	lose := func(reads int) budget {
		return budget{unanswered: reads, start: cost{100, 400 * kib}, change: cost{4, 16 * kib}, recovery: cost{17, 68 * kib}}
	}
	return []row{
		{"Grafana, GET", false, gets.play, lose(4)},    // nobody has seen the newest hour
		{"Grafana, POST", false, posts.play, lose(16)}, // a mirror stores no POST
	}
}

// api returns two resources without a TTL, and eight with one.
func api(cacheControl string) []resource {
	return slices.Concat(
		several(2, resource{path: "/stock/%d", mediaType: jsonType, size: kib}),
		several(8, resource{path: "/products/%d", mediaType: jsonType, size: kib, cacheControl: cacheControl}))
}

// apiBudget is for four languages, tenants or tokens.
func apiBudget(unanswered int) budget {
	return budget{unanswered: unanswered, start: cost{72, 40 * kib}, change: cost{4, 4 * kib}, recovery: cost{5, 4 * kib}}
}

func browserRows() (rows []row) {
	shop := api("public, max-age=3600")
	for _, b := range balancers {
		rows = append(rows, row{"browsers, " + b.name, b.quick, users{resources: shop, client: browsers(b.added...)}.play, apiBudget(0)})
	}
	// An origin may answer by language without saying so, and so the defaults share nothing between languages.
	french := users{resources: shop, client: browsers(), stranger: true, other: sends("Accept: */*", "Accept-Language: fr-FR,fr;q=0.9", "X-Forwarded-Proto: https")}
	// These headers have their own row, because a cache that refuses them would hide what the balancers do.
	pages := users{resources: shop, client: browsers("Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors", "Sec-Fetch-Dest: empty")}
	return append(rows,
		row{"browsers, a new language", false, french.play, apiBudget(18)},
		row{"browsers, with Sec-Fetch", false, pages.play, apiBudget(0)})
}

// apiRows have origins that answer by a header, and leave it out of Vary.
func apiRows() []row {
	callers := func(owner, value, cacheControl string) users {
		return users{resources: api(cacheControl), owner: owner,
			client: sends(owner+": "+value, "User-Agent: okhttp/4.12.0", "Accept: "+jsonType, "Accept-Encoding: gzip", "X-Request-Id: {id}"),
			other:  sends(owner+": "+value, "User-Agent: python-requests/2.32.3", "Accept: "+jsonType, "Traceparent: 00-{session}{id}-{id}-01")}
	}
	tenants := callers("X-Tenant-Id", "tenant-{user}", "public, max-age=3600")
	tokens := callers("Authorization", "Bearer token-{user}", "max-age=3600")
	tokens.setting = "credentials: separate"
	return []row{
		{"API, tenants", true, tenants.play, apiBudget(0)},
		{"API, tokens", true, tokens.play, apiBudget(0)},
	}
}

const mirrorHead = "| user | program | reads | slow | dead | restarted | forecast, % | outdated | wrong | hits, % | start | idle | change | recovery | memory | disk |\n" +
	"|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n"

func mirrorCells(s score) []any {
	ofAll := forecast{said: s.ofReads.said, got: s.dead}.String()
	if ofKnown := s.ofReads.String(); ofKnown != ofAll {
		ofAll += "; known clients " + ofKnown
	}
	return []any{s.dead.reads, s.slow.answered, s.dead.answered, s.restarted.answered, ofAll,
		s.outdated(), len(s.wrong),
		max(0, 100*(s.fill.answered-s.start.calls)/s.fill.reads),
		s.start, s.idle, s.change, s.recovery, s.memory / mib, s.written / kib}
}
