package loadcmd

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/load"
)

func oldestText(f *load.Figures) string {
	if f.OldestS < 0 {
		return ""
	}
	return term.Short(time.Duration(f.OldestS) * time.Second)
}

func kindsTable(r *load.Result) *term.Table {
	t := term.NewTable("KIND", "ANSWERS/S", "MEAN", "P50", "P90", "P99", "P99.9", "P99.99", "MAX", "FAILED", "UNANSWERED", "STALE", "MISSES", "OLDEST")
	for _, k := range r.Kinds {
		l := k.Latency
		t.Row(k.Kind, countText(k.PerSecond), latencyText(l.Mean), latencyText(l.P50), latencyText(l.P90), latencyText(l.P99), latencyText(l.P999),
			latencyText(l.P9999), latencyText(l.Max), someText(k.Failed), someText(k.Unanswered), someText(k.Stale), someText(k.Asked), oldestText(&k.Figures))
	}
	return t
}

func nodesTable(r *load.Result) *term.Table {
	t := term.NewTable("NODE", "ANSWERS/S", "P50", "P99", "MAX", "FAILED", "UNANSWERED", "STALE", "MISSES", "OLDEST", "PROBLEM")
	for _, n := range r.Nodes {
		t.Row(n.Node, countText(n.PerSecond), latencyText(n.Latency.P50), latencyText(n.Latency.P99), latencyText(n.Latency.Max),
			someText(n.Failed), someText(n.Unanswered), someText(n.Stale), someText(n.Asked), oldestText(&n.Figures), nodeProblem(&n, r.Seconds))
	}
	return t
}

// nodeProblem returns the most frequent failure of a node, and since when the node
// was silent if it did not answer in the last second of the test.
func nodeProblem(n *load.NodeFigures, seconds float64) string {
	switch {
	case len(n.Failures) == 0:
		return ""
	case n.LastAnswerS < 0:
		return n.Failures[0].Reason + "; never answered"
	case n.LastAnswerS < seconds-1:
		return n.Failures[0].Reason + "; last answer at " + latencyText(n.LastAnswerS*1e3)
	}
	return n.Failures[0].Reason
}

func propagationTable(p *load.Propagation) *term.Table {
	t := term.NewTable("INVALIDATIONS SHOWN ON", "SHOWN", "MISSED", "P50", "P90", "P99", "MAX", "PROBLEM")
	if p == nil || p.Probes == 0 {
		return t
	}
	row := func(where string, s load.Shown, problem string) {
		text := func(ms float64) string {
			if s.Missed > 0 && ms >= p.TimeoutMS {
				return ">" + latencyText(p.TimeoutMS)
			}
			return latencyText(ms)
		}
		t.Row(where, strconv.FormatUint(p.Probes-s.Missed, 10), strconv.FormatUint(s.Missed, 10),
			text(s.Latency.P50), text(s.Latency.P90), text(s.Latency.P99), text(s.Latency.Max), problem)
	}
	for _, n := range p.Nodes {
		row(n.Node, n.Shown, n.Problem)
	}
	if len(p.Nodes) > 1 {
		row("all nodes", p.All, "")
	}
	return t
}

func failuresTable(r *load.Result) *term.Table {
	t := term.NewTable("FAILED", "KIND", "REASON", "EXAMPLE")
	add := func(kind string, failures []load.Failure) {
		for _, f := range failures {
			t.Row(strconv.FormatUint(f.Count, 10), kind, f.Reason, f.Name)
		}
	}
	for _, k := range r.Kinds {
		add(k.Kind, k.Failures)
	}
	if r.Propagation != nil {
		add("probe", r.Propagation.Failures)
	}
	return t
}

func staleTable(r *load.Result) *term.Table {
	t := term.NewTable("STALE", "KIND", "DETAIL")
	for _, k := range r.Kinds {
		for _, detail := range slices.Sorted(maps.Keys(k.StaleBy)) {
			t.Row(strconv.FormatUint(k.StaleBy[detail], 10), k.Kind, cmp.Or(detail, "none given"))
		}
	}
	return t
}
