package load

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/units"
)

// A Limit is what a result must keep to, like p99>5ms, which means that a
// greater 99th percentile is a failure.
type Limit struct {
	text   string
	kind   string // or propagation; "": all kinds but invalidations
	figure string
	above  bool // greater values fail, or else lower ones
	value  float64
	share  bool // value is a percentage of the requests
}

// propagation stands in place of a kind in limits on how the probes showed.
const propagation = "propagation"

var limitForm = regexp.MustCompile(`^(?:(` + strings.Join(KindNames[:], "|") + `|` + propagation + `)\.)?([a-z0-9.]+) *([<>]) *([^ ]+)$`)

const limitHelp = "a limit like p99>5ms, lookup.p99.9>20ms, failed>0.1%, stale>0, unanswered>0, rate<49000, propagation.p99>100ms or propagation.missed>0 expected; the percentiles are p50, p90, p95, p99, p99.9 and p99.99"

// ParseLimit reads a limit.
func ParseLimit(text string) (Limit, error) {
	wrong := fmt.Errorf("%q: %s", text, limitHelp)
	m := limitForm.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return Limit{}, wrong
	}
	l := Limit{text: strings.TrimSpace(text), kind: m[1], figure: m[2], above: m[3] == ">"}
	var err error
	switch {
	case slices.Contains(latencies, l.figure):
		var d time.Duration
		d, err = units.ParseDuration(m[4])
		l.value = float64(d) / float64(time.Millisecond)
	case (l.kind == propagation) != (l.figure == "missed"):
		return Limit{}, wrong
	case l.figure == "rate" || l.figure == "unanswered" && l.kind == "":
		l.value, err = strconv.ParseFloat(strings.TrimSuffix(m[4], "/s"), 64)
	case l.figure == "failed" || l.figure == "stale" || l.figure == "missed":
		var number string
		number, l.share = strings.CutSuffix(m[4], "%")
		l.value, err = strconv.ParseFloat(number, 64)
	default:
		return Limit{}, wrong
	}
	if err != nil || !(l.value >= 0) {
		return Limit{}, wrong
	}
	return l, nil
}

var latencies = []string{"mean", "p50", "p90", "p95", "p99", "p99.9", "p99.99", "max"}

// Named returns a latency by the name that it has in JSON.
func (l *Latency) Named(name string) float64 {
	return []float64{l.Mean, l.P50, l.P90, l.P95, l.P99, l.P999, l.P9999, l.Max}[slices.Index(latencies, name)]
}

// Missed returns what is wrong with a result by the limits of a check. A test that did not
// take place as asked proves nothing, so it fails the check too, unless a limit says how far it may differ.
func Missed(r *Result, limits []Limit) (missed []string) {
	for _, l := range limits {
		if text := l.Missed(r); text != "" {
			missed = append(missed, text)
		}
	}
	return slices.Concat(missed, failedRequests(r, limits), unsentRequests(r, limits))
}

// bounds reports whether one of the limits is on a figure of a kind.
func bounds(limits []Limit, kind, figure string) bool {
	ofAll := kind != Invalidate.String() && kind != propagation
	return slices.ContainsFunc(limits, func(l Limit) bool {
		covers := l.kind == kind || l.kind == "" && (ofAll || figure == "unanswered")
		return covers && l.figure == figure
	})
}

// failedRequests names the failures that no limit allows.
func failedRequests(r *Result, limits []Limit) (missed []string) {
	for _, k := range r.Kinds {
		if bounds(limits, k.Kind, "failed") {
			continue
		}
		say := func(n uint64, what string) {
			missed = append(missed, fmt.Sprintf("%s: %d of %d requests %s ('%s.failed>1%%' would allow some)", k.Kind, n, k.Count+k.Unanswered, what, k.Kind))
		}
		if k.Failed > 0 {
			say(k.Failed, "failed"+k.mainReason())
		}
		if k.Unanswered > 0 && !bounds(limits, k.Kind, "unanswered") {
			say(k.Unanswered, "had no answer when the test ended")
		}
	}
	if p := r.Propagation; p != nil && len(p.Failures) > 0 && !bounds(limits, propagation, "missed") {
		missed = append(missed, "probes failed: "+p.Failures[0].Reason+" ('propagation.missed>1%' would allow some)")
	}
	return missed
}

// unsentRequests says how the server got less load than was asked for.
func unsentRequests(r *Result, limits []Limit) (missed []string) {
	if r.All.Count+r.All.Unanswered == 0 {
		missed = append(missed, "no request was sent")
	}
	if r.FellBehind() && !slices.ContainsFunc(limits, func(l Limit) bool { return l.figure == "rate" && !l.above }) {
		missed = append(missed, fmt.Sprintf("the test fell %.1fs behind its schedule (a condition like 'rate<100' would allow that)", r.BehindS))
	}
	cutOnPurpose := r.List != nil && r.List.Log && r.Rate+r.Speed > 0 // the pace and the duration choose the first part of a log
	if r.Pass != nil && !r.Pass.Complete && !cutOnPurpose {
		missed = append(missed, "the pass ended before the list did")
	}
	return missed
}

// Missed returns what is wrong with a result by this limit. "" means that
// nothing is.
func (l Limit) Missed(r *Result) string {
	f := &r.All
	if l.kind == propagation {
		p := r.Propagation
		if p == nil || p.Probes == 0 {
			return l.text + ": there was no probe"
		}
		if l.above && l.figure != "missed" && p.All.Missed > 0 && p.All.Latency.Named(l.figure) >= p.TimeoutMS {
			return fmt.Sprintf("%s: %d of %d probes did not show on all nodes", l.text, p.All.Missed, p.Probes)
		}
		f = &Figures{Count: p.Probes, Failed: p.All.Missed, Latency: p.All.Latency}
		for _, unsent := range p.Failures { // nobody knows whether these would have shown
			f.Count, f.Failed = f.Count+unsent.Count, f.Failed+unsent.Count
		}
	} else if l.kind != "" {
		i := slices.IndexFunc(r.Kinds, func(k KindFigures) bool { return k.Kind == l.kind })
		if i < 0 {
			return fmt.Sprintf("%s: there was no %s", l.text, l.kind)
		}
		f = &r.Kinds[i].Figures
	}
	value, unit := 0.0, ""
	switch l.figure {
	case "rate":
		value, unit = f.PerSecond, "/s"
	case "unanswered":
		value = float64(r.Unanswered)
	case "failed", "missed":
		value = float64(f.Failed + f.Unanswered)
	case "stale":
		value = float64(f.Stale)
	default:
		if f.Latency == (Latency{}) {
			return l.text + ": there was no answer"
		}
		value, unit = f.Latency.Named(l.figure), "ms"
	}
	if l.share {
		value, unit = 100*value/float64(max(1, f.Count+f.Unanswered)), "%"
	}
	if l.above && value > l.value || !l.above && value < l.value {
		text := strconv.FormatFloat(value, 'f', -1, 64)
		if l.share {
			text = strconv.FormatFloat(value, 'g', 5, 64)
		}
		if l.figure == "failed" && f.Unanswered > 0 { // the table has them in two columns
			unit += fmt.Sprintf(" (%d failed, %d unanswered)", f.Failed, f.Unanswered)
		}
		return fmt.Sprintf("%s: it was %s%s", l.text, text, unit)
	}
	return ""
}
