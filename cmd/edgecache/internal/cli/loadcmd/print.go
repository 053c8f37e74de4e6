package loadcmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/registry"
)

// loadProgress returns a function that prints a line for each part of a load
// test.
func loadProgress(g *cli.Globals) func(load.Period) {
	const columns = "%8s %10s %8s %8s %8s %8s %8s\n"
	first := true
	return func(p load.Period) {
		if first {
			fmt.Fprintf(g.Stderr, columns, "TIME", "PER S", "P50", "P99", "MAX", "FAILED", "STALE")
			first = false
		}
		at := time.Duration(p.At * float64(time.Second)).Round(time.Second)
		fmt.Fprintf(g.Stderr, columns, term.Duration(at), countText(p.PerSecond), latencyText(p.P50), latencyText(p.P99), latencyText(p.Max),
			countText(float64(p.Failed)), countText(float64(p.Stale)))
	}
}

// latencyText returns milliseconds with three digits: 87µs, 1.23ms, 2.5s. 0 means that nothing was measured.
func latencyText(ms float64) string {
	value, unit := ms, "ms"
	switch {
	case ms == 0:
		return "-"
	case ms < 1:
		value, unit = ms*1e3, "µs"
	case ms >= 1e3:
		value, unit = ms/1e3, "s"
	}
	digits := max(0, 2-int(math.Floor(math.Log10(value))))
	text := strconv.FormatFloat(value, 'f', digits, 64)
	if strings.Contains(text, ".") {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}
	return text + unit
}

func countText(n float64) string { return strconv.FormatFloat(math.Round(n), 'f', -1, 64) }

// someText is countText, but without a text for 0, so that a table can leave out
// the column.
func someText(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(n, 10)
}

// JSON is the JSON form of a load test. It has more than a file that --save
// writes, and --compare can read both.
type JSON struct {
	*load.Result
	Compared []load.Verdict      `json:"compared,omitempty"`
	Missed   []string            `json:"missed,omitempty"`
	Coverage []registry.Coverage `json:"coverage,omitempty"` // the node's forecast after one pass
}

// printLoad prints a result. It returns an error if a limit was missed, or if
// something is worse than in the old result, which may be nil.
func printLoad(g *cli.Globals, out JSON, old *load.Result, limits []load.Limit) error {
	r := out.Result
	switch {
	case r.Search != nil && r.Search.Highest == 0:
		out.Missed = []string{"no rate held"}
	case len(limits) > 0 || old != nil:
		out.Missed = load.Missed(r, limits)
	case r.Pass != nil && r.All.Failed > 0 && r.All.Failed == r.All.Count:
		out.Missed = []string{"all requests of the pass failed"}
	}
	isCheck := len(limits) > 0 || old != nil
	if r.Interrupted && (isCheck || r.Pass != nil) {
		out.Missed = append(out.Missed, "the test was interrupted")
	}
	if old != nil {
		if load.TooShort(old, r) {
			fmt.Fprintln(g.Stderr, "warning: --compare needs two tests of at least 6s; with less, it finds only failures, stale answers, stalls and a tenfold p50")
		}
		out.Compared = load.Compare(old, r)
		for _, v := range out.Compared {
			if v.Change == "worse" {
				out.Missed = append(out.Missed, v.Figure+" is worse than before")
			}
		}
	}
	var failed error
	if len(out.Missed) > 0 {
		failed = &cli.ExitError{Code: cli.ExitMissed, Err: errors.New(strings.Join(out.Missed, "; "))}
	}
	if g.Output == "json" {
		return errors.Join(g.PrintJSON(out), failed)
	}
	if err := printLoadTables(g, r); err != nil {
		return err
	}
	if r.Pass != nil {
		printPass(g, r, out.Coverage)
	}
	if r.Search != nil {
		return errors.Join(printSearch(g, r), failed)
	}
	if old != nil {
		if err := printVerdicts(g, out.Compared, load.Differences(old, r)); err != nil {
			return err
		}
	}
	return failed
}

// loadTitle says what a test was.
func loadTitle(r *load.Result) string {
	what, wanted := term.Clean(r.URL), "as fast as it answered"
	if len(r.Nodes) > 0 {
		what, wanted = term.Plural(len(r.Nodes), "node"), "as fast as they answered"
	}
	if r.Rate > 0 {
		wanted = "at " + countText(r.Rate) + "/s"
	}
	if r.Speed > 0 {
		wanted = fmt.Sprintf("at %g times the log's speed", r.Speed)
	}
	names := ""
	if r.List != nil {
		names = ", a list of " + term.Plural(int(r.List.Requests), "request")
	}
	if r.Names > 0 {
		names = ", " + term.Plural(r.Names, "name")
	}
	took := time.Duration(r.Seconds * float64(time.Second)).Round(time.Millisecond)
	if took > time.Second {
		took = took.Round(100 * time.Millisecond)
	}
	return fmt.Sprintf("%s  %s for %s, %s%s", what, wanted, term.Duration(took), term.Plural(r.Connections+r.Added, "connection"), names)
}

func printLoadTables(g *cli.Globals, r *load.Result) error {
	fmt.Fprintf(g.Stdout, "\n%s\n\n", loadTitle(r))
	for _, t := range []*term.Table{kindsTable(r), nodesTable(r), propagationTable(r.Propagation), failuresTable(r), staleTable(r)} {
		if t.Len() > 0 {
			if err := t.Print(g.Stdout); err != nil {
				return err
			}
			fmt.Fprintln(g.Stdout)
		}
	}
	plotLoad(g, r)
	for _, note := range loadNotes(r) {
		fmt.Fprintln(g.Stdout, note)
	}
	return nil
}

// busyShare is the load of its threads above which a load test may measure itself.
const busyShare = 0.9

// loadNotes say what limits the worth of the figures.
func loadNotes(r *load.Result) (notes []string) {
	few := r.All.Count / 100 // so many are under way whenever somebody interrupts a test
	if uint64(r.Unanswered) > few {
		notes = append(notes, term.Plural(int(r.Unanswered), "request")+" had no answer when the test ended")
	}
	if r.All.Lost > 0 {
		notes = append(notes, "the latencies count at least --timeout for "+term.Plural(int(r.All.Lost), "request")+" that failed without an answer")
	}
	if r.FellBehind() {
		notes = append(notes, "the test fell "+latencyText(r.BehindS*1e3)+" behind its schedule, so the server got less load than was asked for")
	}
	if r.Waited > few {
		notes = append(notes, term.Plural(int(r.Waited), "request")+
			" waited for a free connection, which counts as latency; if more --connections do not help, the server is slower than the rate")
	}
	if r.Busy > busyShare*float64(r.Threads) {
		notes = append(notes, fmt.Sprintf("the load test itself used %.2f processors, which may have been the limit; see --threads", r.Busy))
	}
	if r.List != nil {
		notes = append(notes, r.List.LeftOut()...)
	}
	return notes
}

// plotLoad draws how the latencies rise above the median, on a logarithmic
// scale, and the 99th percentile by time.
func plotLoad(g *cli.Globals, r *load.Result) {
	l := r.All.Latency
	if l.P50 <= 0 {
		return
	}
	columns, _ := term.Size(g.Stdout)
	const before = 20
	width := float64(max(10, min(cmp.Or(columns, 80), 120)-before))
	for _, p := range []struct {
		name string
		ms   float64
	}{{"50%", l.P50}, {"90%", l.P90}, {"99%", l.P99}, {"99.9%", l.P999}, {"99.99%", l.P9999}, {"max", l.Max}} {
		share := math.Log(p.ms/l.P50) / max(math.Log(l.Max/l.P50), 1e-9)
		fmt.Fprintf(g.Stdout, "%8s %8s ▏%s\n", p.name, latencyText(p.ms), strings.Repeat("█", int(math.Round(share*width))))
	}
	most, line := 0.0, ""
	for _, p := range r.Periods {
		most = max(most, p.P99)
	}
	for _, p := range r.Periods {
		line += string([]rune("▁▂▃▄▅▆▇█")[int(p.P99/max(most, 1e-9)*7)])
	}
	fmt.Fprintf(g.Stdout, "\n99%% by time, up to %s: %s\n", latencyText(most), line)
}

func printVerdicts(g *cli.Globals, verdicts []load.Verdict, differences []string) error {
	fmt.Fprintln(g.Stdout)
	t := term.NewTable("FIGURE", "BEFORE", "NOW", "VERDICT")
	for _, v := range verdicts {
		text := latencyText
		switch v.Figure {
		case "rate":
			text = countText
		case "failed", "stale":
			text = func(percent float64) string { return strconv.FormatFloat(percent, 'g', 3, 64) + " %" }
		}
		t.Row(v.Figure, text(v.Old), text(v.New), v.Change)
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	fmt.Fprintln(g.Stdout, "p50, p99 and rate are medians of the progress lines after the first; stall is the delay in the second worst line")
	for _, d := range differences {
		fmt.Fprintln(g.Stdout, "not the same test:", term.Clean(d))
	}
	return nil
}
