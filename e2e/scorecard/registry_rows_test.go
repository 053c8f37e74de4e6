//go:build linux

package scorecard_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"
)

// withoutWarmRate is the release that refuses the key warm_rate, and so runs with its defaults.
const withoutWarmRate = "0.4"

type registryType struct {
	title     string
	open      func(t testing.TB, names int) source
	freshFor  time.Duration // as in docs/reference/freshness.md
	swept     bool          // no stream or list brings all changes, so each spare copy costs calls
	ownNames  int           // that the registry has for itself
	perName   int           // the most calls for loading a name
	idleCalls int           // the budget for a minute
	listBytes int           // for each name in its list, if a change may cost no more than that list
}

const defaultTTL = 30 * time.Second

func registryRows() (rows []row) {
	var (
		consul     = registryType{title: "Consul", open: openConsul, freshFor: 2 * time.Minute, swept: true, ownNames: 1, perName: 2, idleCalls: 200, listBytes: 24}
		redis      = registryType{title: "Redis", open: openRedis, freshFor: defaultTTL, swept: true, perName: 20, idleCalls: 2000}
		nacos      = registryType{title: "Nacos", open: openNacos, freshFor: 40 * time.Second, swept: true, perName: 2, idleCalls: 400}
		httpjson   = registryType{title: "httpjson", open: openHTTPJSON, freshFor: defaultTTL, swept: true, perName: 1, idleCalls: 110}
		etcd       = registryType{title: "etcd", open: openEtcd, freshFor: defaultTTL, perName: 1, idleCalls: 200}
		kubernetes = registryType{title: "Kubernetes", open: openKubernetes, freshFor: 80 * time.Second, perName: 1, idleCalls: 110}
		listOnly   = registryType{title: "plugin that only lists", open: openPlugin(object{"list": "{url}/all"}), freshFor: defaultTTL, idleCalls: 60}
		plugin     = httpjson
	)
	plugin.title, plugin.open = "plugin", openPlugin(object{"list": "{url}/names", "lookup": "{url}/{name}"})

	// The longest rows come first.
	all := []deployment{
		{registryType: consul, names: 300, members: 3, stalls: true},
		{registryType: nacos, names: 300, members: 3, stalls: true},
		{registryType: httpjson, names: 1000, members: 3},
		{registryType: httpjson, names: 300, idlesFirst: true},
		{registryType: plugin, names: 1000},
	}
	for _, names := range []int{100, 1000, 10_000} {
		for _, t := range []registryType{consul, redis, nacos, httpjson, etcd, kubernetes, listOnly} {
			all = append(all, deployment{registryType: t, names: names})
		}
	}
	inCI := []string{"Consul, 1000 names", "Redis, 1000 names", "httpjson, 1000 names", "plugin that only lists, 100 names"}
	for _, d := range append(all, deployment{registryType: httpjson, names: 10_000, warmRate: 100}) {
		rows = append(rows, row{d.name(), slices.Contains(inCI, d.name()), d.play, d.budget()})
	}
	return rows
}

func (d deployment) name() string {
	name := fmt.Sprintf("%s, %d names", d.title, d.names)
	if d.members > 0 {
		name += fmt.Sprintf(", %d members", d.members)
	}
	if d.stalls {
		name += ", a stall"
	}
	if d.warmRate > 0 {
		name += fmt.Sprint(", warm_rate ", d.warmRate)
	}
	return name
}

// budget allows for loading each name once at each node, with a margin for retries. Afterwards
// the calls must not depend on the number of names.
func (d deployment) budget() budget {
	calls := func(n int) cost { return cost{n, math.MaxInt} }
	nodes, loaded, minute := max(1, d.members), min(d.names, firstLoad), d.idleCalls+60*d.warmRate
	if d.warmRate > 0 {
		loaded = d.names
	}
	b := budget{unanswered: d.names - loaded, start: calls(nodes * (loaded*d.perName*3/2 + d.idleCalls)), idle: calls(minute), change: calls(minute), recovery: calls(3 * minute)}
	if d.swept { // the minute may catch a third renewal of each name in use
		b.idle.calls += namesInUse
	}
	if d.listBytes > 0 {
		b.change.bytes = nodes * (d.names*d.listBytes + 4*kib)
	}
	return b
}

const registryHead = "| registry | program | slow, of 40 | names | dead | restarted | forecast, % | held, % | outdated | wrong | start | idle | change | recovery | memory | disk |\n" +
	"|---|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n"

func registryCells(s score) []any {
	return []any{s.slow.answered, s.dead.reads, s.dead.answered, s.restarted.answered, s.ofReads, s.ofNames, s.outdated(), len(s.wrong),
		s.start, s.idle, s.change, s.recovery, s.memory / mib, s.written / kib}
}
