//go:build linux

package scorecard_test

import (
	"fmt"
	"slices"
	"time"
)

// mirrorRows has budgets that follow from the traffic. A response with a TTL costs one call for
// each user that must be kept apart, any other costs one for each read, and no body is sent twice.
func mirrorRows() []row {
	return slices.Concat(diskRows(), browserRows(), apiRows())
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

// diskRows ask whether packages outlast the sweeps of the disk.
func diskRows() []row {
	const immutable = "public, max-age=31536000, immutable"
	python := users{client: pip, setting: "stale_if_error: 8760h", resources: slices.Concat(
		several(4, resource{path: "/simple/lib%d/", mediaType: simpleType, size: 4 * kib, cacheControl: "public, max-age=600", vary: "Accept"}),
		several(3, resource{path: "/files/lib%d.whl", mediaType: binaryType, size: 64 * kib, cacheControl: immutable}),
		[]resource{{path: "/files/large.whl", mediaType: binaryType, size: 3 * mib, cacheControl: immutable}})}
	week, full := python, python
	week.unused = 7 * 24 * time.Hour
	full.diskFull = 96
	// pip has each index revalidated.
	installs := budget{start: cost{84, 3280 * kib}, change: cost{4, 4 * kib}, recovery: cost{13, 4 * kib}}
	return []row{
		{"pip, idle for a week", true, week.play, installs},
		{"pip, disk 96 % full", true, full.play, installs},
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
		budget := apiBudget(0) // the node trusts no proxy, so all clients have one address
		rows = append(rows, row{"browsers, " + b.name, b.quick, users{resources: shop, client: browsers(b.added...)}.play, budget})
	}
	anyAddress := users{resources: shop, client: browsers("X-Real-Ip: {ip}"), setting: "forward: [X-Real-Ip]"}
	// An origin may answer by language without saying so, and so the defaults share nothing between languages.
	french := users{resources: shop, client: browsers(), stranger: true, other: sends("Accept: */*", "Accept-Language: fr-FR,fr;q=0.9", "X-Forwarded-Proto: https")}
	// These headers have their own row, because a cache that refuses them would hide what the balancers do.
	pages := users{resources: shop, client: browsers("Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors", "Sec-Fetch-Dest: empty")}
	return append(rows,
		row{"browsers, a new language", false, french.play, apiBudget(18)},
		row{"browsers, with Sec-Fetch", false, pages.play, apiBudget(0)},
		row{"browsers, with forward", true, anyAddress.play, apiBudget(0)})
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
