package loadcmd

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// mayKnow is false for the default admin port and another machine, whose node it is not.
func mayKnow(g *cli.Globals, f *loadFlags) bool {
	return g.Address != cli.DefaultAddress || cli.IsThisMachine(f.options.URL)
}

// mirrorCounts returns how many requests each mirror of the node has had, for a pass. An address
// cannot tell whose mirror it is, since a proxy or a mapped port may stand between.
func mirrorCounts(g *cli.Globals, ctx context.Context, f *loadFlags) map[string]uint64 {
	counts := map[string]uint64{}
	if !f.options.Once || !mayKnow(g, f) {
		return counts
	}
	_ = g.Ask(func(c *client.Client) error { // forecast reports a node that does not answer
		status, err := c.Status(ctx)
		for _, m := range status.Mirrors {
			counts[m.Name] = 0
			for _, n := range m.Requests {
				counts[m.Name] += n
			}
		}
		return err
	})
	return counts
}

// forecast asks the node what an outage would do to the reads of a pass. It leaves out
// the mirrors that have had no request since before.
func forecast(g *cli.Globals, ctx context.Context, f *loadFlags, r *load.Result, before map[string]uint64) (list []registry.Coverage) {
	if r.Pass == nil || !tellsOfACache(r.Pass) || ctx.Err() != nil {
		return nil
	}
	err := errOtherMachine
	if mayKnow(g, f) {
		err = g.Ask(func(c *client.Client) (err error) {
			list, err = c.Coverage(ctx)
			return err
		})
	}
	if err != nil {
		fmt.Fprintf(g.Stderr, "no outage coverage; --address names the node's admin port: %v\n", err)
	}
	if len(list) == 0 {
		return nil
	}
	after := mirrorCounts(g, ctx, f)
	list = slices.DeleteFunc(list, func(c registry.Coverage) bool {
		n, isMirror := after[c.Registry]
		return isMirror && n == before[c.Registry]
	})
	if len(list) == 0 {
		fmt.Fprintf(g.Stderr, "no outage coverage: no mirror of %s got this pass; --address names the node's admin port\n", term.Clean(load.ShownURL(g.Address)))
	}
	return list
}

// tellsOfACache is false if reads have succeeded, and none had a Cache-Status.
func tellsOfACache(p *load.Pass) bool {
	return p.Told > 0 || p.Reads > 0 && p.NotStored["failed"] == p.Reads
}

// notStoredBecause explains the details of Cache-Status.
var notStoredBecause = map[string]string{
	"credentials": "the request has a credential; see the mirror's key `credentials`",
	"rule":        "a rule of the mirror lets the request bypass the cache",
	"request":     "only the origin can answer the request's method or one of its headers",
	"private":     "the response is private or no-store, or sets a cookie",
	"vary":        "the response's Vary forbids caching",
	"status":      "a response with this status is not stored",
	"stream":      "the response is a stream",
	"size":        "the response is too large",
	"unshared":    "the site's response has no lifetime, so an outage serves at most the stranger's copy; see a rule's `ttl` and `status_ttl`",
	"ticket":      "the response forbids its reuse, so an outage serves it only after it has come twice",
	"failed":      "see the table of failures",
	"unknown":     "Cache-Status gives no reason",
}

func notStoredNotes(p *load.Pass) (notes []string) {
	var all uint64
	for _, why := range slices.Sorted(maps.Keys(p.NotStored)) {
		all += p.NotStored[why]
		notes = append(notes, strings.TrimSuffix(fmt.Sprintf("  %d %s: %s", p.NotStored[why], term.Clean(why), notStoredBecause[why]), ": "))
	}
	return append([]string{fmt.Sprintf("not stored: %d of %s", all, term.Plural(int(p.Reads), "response"))}, notes...)
}

func speedText(speed float64) string {
	if speed < 1 {
		return strconv.FormatFloat(speed, 'g', 2, 64)
	}
	return strconv.FormatFloat(speed, 'f', 1, 64)
}

// passNotes say what one pass tells about the cache, and what it cannot tell.
func passNotes(r *load.Result) (notes []string) {
	p := r.Pass
	say := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	if !p.Complete {
		say("The pass ended before the list did.")
	}
	if !tellsOfACache(p) {
		return append(notes, "No successful read had a Cache-Status, so the hit ratio is unknown.")
	}
	notes = append(notes, notStoredNotes(p)...)
	for _, status := range slices.Sorted(maps.Keys(p.StoredStatuses)) {
		say("stored with status %d: %s", status, term.Plural(int(p.StoredStatuses[status]), "response"))
	}
	say("hit ratio: %s of %s in this pass", report.PercentText(p.Hits, p.Reads), term.Plural(int(p.Reads), "read"))
	if r.List == nil || !r.List.Log {
		return notes
	}
	hits := p.Hits - p.Passed
	if p.Passed > 0 {
		say("  %s without %s that bypassed the cache in the log, as a read with a credential does; the figures below count no such hit",
			report.PercentText(hits, p.Reads), term.Plural(int(p.Passed), "hit"))
	}
	switch {
	case r.Speed == 1 && !r.FellBehind():
		say("  That is measured at the log's own pace.")
	case 2*r.All.Stale > p.Hits:
		say("  Most of these hits were stale, as in an outage, so they tell nothing about the hit ratio at the log's own pace.")
	case p.LogHits == nil && r.List.OutOfOrder == 0:
		say("  All requests of the log have the same time, so it has no pace of its own.")
	case p.LogHits == nil:
		say("  That may be far too high: the log's times are missing or out of order, so nothing tells which entries would have expired.")
	default:
		hits = *p.LogHits
		what, span := "the log", r.List.SpanS
		if !p.Complete {
			what, span = "the part that was sent", p.Speed*r.Seconds
		}
		say("  about %s at the log's own pace, from an empty cache: %s covers %s, and the pass ran at %s times its speed",
			report.PercentText(hits, p.Reads), what, term.Short(time.Duration(span*float64(time.Second))), speedText(p.Speed))
	}
	hidden := uint64(float64(r.List.NoQuery) * shareSent(r))
	if hidden > 0 {
		say("  %s if each request with a query misses; the log cannot tell", report.PercentText(hits, p.Reads+hidden))
	}
	say("A log has no headers. Credentials, cookies and Vary may lower all these figures.")
	return notes
}

func shareSent(r *load.Result) float64 { return float64(r.All.Count) / float64(r.List.Requests) }

func printPass(g *cli.Globals, r *load.Result, forecasts []registry.Coverage) {
	fmt.Fprintln(g.Stdout)
	for _, note := range passNotes(r) {
		term.WriteWrapped(g.Stdout, note)
	}
	report.PrintCoverage(g.Stdout, forecasts, false)
	if len(forecasts) == 0 {
		return
	}
	about := "A warming pass counts as no read, so it describes the reads of other clients."
	if !r.Pass.Warms {
		about = "It treats the replay as real traffic, and describes an outage during the node's last reads, so what those have cached counts as failing. " +
			"To warm from a log, add -H 'Cache-Control: " + headers.Warming + "'."
	}
	term.WriteWrapped(g.Stdout, "That is the forecast of "+term.Clean(load.ShownURL(g.Address))+". "+about)
}

// stepProgress prints a line for each step of a search.
func stepProgress(g *cli.Globals, s load.Step) {
	verdict := "holds"
	if s.Missed != "" {
		verdict = s.Missed
	}
	fmt.Fprintf(g.Stderr, "%8s/s  p99 %-7s %s\n", countText(s.Rate), latencyText(s.Latency.P99), verdict)
}

// printSearch draws the 99th percentile by rate, on a logarithmic scale.
func printSearch(g *cli.Globals, r *load.Result) error {
	s, low, high := r.Search, math.Inf(1), 0.0
	for _, step := range s.Steps {
		if p99 := step.Latency.P99; p99 > 0 {
			low, high = min(low, p99), max(high, p99)
		}
	}
	const width = 20
	t, limited := term.NewTable("RATE", "ANSWERS/S", "P50", "P99", "CURVE", "TOO HIGH"), false
	for _, step := range s.Steps {
		bar := 0.0
		if step.Latency.P99 > 0 {
			bar = 1 + (width-1)*math.Log(step.Latency.P99/low)/max(math.Log(high/low), 1e-9)
		}
		limited = limited || step.Missed != "" && step.Busy > busyShare*float64(r.Threads)
		t.Row(countText(step.Rate), countText(step.PerSecond), latencyText(step.Latency.P50), latencyText(step.Latency.P99), strings.Repeat("█", int(bar)), step.Missed)
	}
	fmt.Fprintln(g.Stdout)
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	if s.Highest > 0 {
		fmt.Fprintf(g.Stdout, "\nhighest rate: %s/s\n", countText(s.Highest))
	}
	if !s.Complete {
		fmt.Fprintln(g.Stdout, "the search was interrupted, so a higher rate may hold")
	}
	if limited {
		fmt.Fprintln(g.Stdout, "the load test itself may have been the limit; see --threads")
	}
	return nil
}
