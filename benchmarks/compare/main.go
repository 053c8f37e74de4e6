// Command compare measures edgecache against the programs that do a part of
// what it does, on this machine, and prints one line per figure:
//
//	RATIO name value    the figure; figure_list.go says what each compares
//	FACTOR name value   follows with -beside: that build's number over ours
//	SKIP name why       a peer is missing
//	FAIL name why       it could not be measured; the exit code is then 1
//
// The servers run on one core and the load on another. Servers are compared by
// their CPU time for an answer (contest.go), and a server with and without a
// disturbance by its rate (versus). A run of at least nine rounds of all figures
// is written to benchmarks/results/<date>.md. With -page, the run rewrites its
// figures in the manual. benchmarks/README.md has the methods.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Only a run with at least this many rounds and entries writes a report.
const (
	fullRounds  = 9
	fullEntries = 1_000_000
)

type options struct {
	only      string
	page      bool
	against   string
	beside    string
	rounds    int
	cpuRounds int
	duration  time.Duration
	entries   int
	limit     time.Duration
	program   string
	root      string // of the checkout, whose plugins run on every build
	results   string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if len(os.Args) > 1 {
		if child, ok := children()[os.Args[1]]; ok {
			exit(child(ctx, os.Args[2:]))
		}
	}
	o, err := parseOptions(flag.CommandLine, os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(2)
	}
	ctx, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	exit(run(ctx, o))
}

func parseOptions(flags *flag.FlagSet, args []string) (o options, err error) {
	flags.StringVar(&o.only, "only", "", "figures to measure, by name or pattern (hit/*), with commas")
	flags.BoolVar(&o.page, "page", false, fmt.Sprintf("measure the figures of %s, or those of -only, by default in %d rounds of %s with %d entries, and write their rows, the chart and the table of the README", pagePath, pageRounds, pageDuration, pageEntries))
	flags.StringVar(&o.against, "against", "", "another build of edgecache, which takes the place of the peers in the figures of CPU time and of a site")
	flags.StringVar(&o.beside, "beside", "", "another build of edgecache, which runs beside the peers in the figures of CPU time and of a site")
	flags.IntVar(&o.rounds, "rounds", fullRounds, "rounds of a figure that is not of CPU time")
	flags.IntVar(&o.cpuRounds, "cpu-rounds", 3, "rounds of a figure of CPU time; up to as many follow while its control disagrees")
	flags.DurationVar(&o.duration, "duration", 3*time.Second, "of each side of a round")
	flags.IntVar(&o.entries, "entries", fullEntries, "of the figures restart and bytes-per-entry, and in proportion of missed; fewer for a quick look")
	flags.DurationVar(&o.limit, "limit", 2*time.Hour, "of the whole run")
	flags.StringVar(&o.program, "edgecache", "../bin/edgecache", "the program to measure")
	flags.StringVar(&o.results, "results", "results", "directory of the results of full runs")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if o.page && !given["rounds"] {
		o.rounds = pageRounds
	}
	if o.page && !given["duration"] {
		o.duration = pageDuration
	}
	if o.page && !given["entries"] {
		o.entries = pageEntries
	}
	switch {
	case min(o.rounds, o.cpuRounds) < 1 || o.duration <= 0 || o.entries < 1 || flags.NArg() > 0:
		return o, errors.New("at least one round and entry, a positive duration and no arguments expected")
	case o.page && o.against != "":
		return o, errors.New("-page compares with the peers; use -beside in place of -against")
	case o.against != "" && o.beside != "":
		return o, errors.New("either -against or -beside expected")
	}
	return o, nil
}

// children are the subcommands that compare runs as child processes, by their
// name.
func children() map[string]func(context.Context, []string) error {
	return map[string]func(context.Context, []string) error{
		"bare": serveBare, "node": serveBuilt, "footprint": printFootprint, "wake": printWakes,
		"invalidations": printInvalidations, "tag-effect": printTagEffects,
		"reach": printReach, "gossip": printStock, "heal": printHeals, "missed": printMissed, "quorum": printQuorum,
		"paced": printPaced, "near": printNear, "near-change": printNearChange, "filtered": execFiltered,
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// run measures the chosen figures and prints them. Then it writes the page, or
// the report of a full run.
func run(ctx context.Context, o options) (err error) {
	all := figures()
	var p *page
	switch {
	case o.against != "":
		all = slices.DeleteFunc(all, func(f figure) bool { return !f.comparesBuilds() })
	case o.page:
		if p, err = openPage(pagePath, o.entries); err != nil {
			return err
		}
		if all, err = choose(all, p.names()); err != nil {
			return err
		}
	}
	chosen, err := choose(all, o.only)
	if err != nil {
		return err
	}
	b, err := newBench(o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	if err := checkRelease(b.program); err != nil {
		if o.page {
			return err
		}
		b.progress("%v", err)
	}
	outcomes, err := b.measure(ctx, chosen)
	if err != nil {
		return err
	}
	if o.page {
		err := p.write(describeRun(b), outcomes)
		return errors.Join(err, p.writeReadme(readmePath))
	}
	if o.only == "" && o.against == "" && o.rounds >= fullRounds && o.entries >= fullEntries {
		path, err := writeReport(b, outcomes)
		if err != nil {
			return err
		}
		b.progress("written to %s", path)
	}
	if failed := slices.DeleteFunc(outcomes, func(o outcome) bool { return !o.failed() }); len(failed) > 0 {
		return fmt.Errorf("%d of %d figures could not be measured", len(failed), len(chosen))
	}
	return nil
}

// measure prints the outcome of each figure as soon as it has it.
func (b *bench) measure(ctx context.Context, chosen []figure) ([]outcome, error) {
	var outcomes []outcome
	for _, f := range chosen {
		if !strings.HasPrefix(f.name, siteFolder) {
			if err := b.closeSite(); err != nil {
				return nil, err
			}
		}
		began := time.Now()
		b.progress("%s: %s", f.name, f.what)
		r, err := f.method.measure(ctx, b)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%s: %w", f.name, context.Cause(ctx))
		}
		b.progress("  took %s", time.Since(began).Round(time.Second))
		out := outcome{figure: f, result: r, err: err}
		fmt.Println(out.line())
		outcomes = append(outcomes, out)
	}
	return outcomes, nil
}

// choose returns the figures that match a list of names and patterns, in the
// order of all. An empty list matches every figure.
func choose(all []figure, only string) ([]figure, error) {
	if only == "" {
		return all, nil
	}
	var chosen []figure
	patterns := strings.Split(only, ",")
	used := make([]bool, len(patterns))
	for _, f := range all {
		picked := false
		for i, p := range patterns {
			ok, err := path.Match(strings.TrimSpace(p), f.name)
			if err != nil {
				return nil, fmt.Errorf("-only %s: %w", p, err)
			}
			picked, used[i] = picked || ok, used[i] || ok
		}
		if picked {
			chosen = append(chosen, f)
		}
	}
	for i, p := range patterns {
		if !used[i] {
			var names []string
			for _, f := range all {
				names = append(names, f.name)
			}
			return nil, fmt.Errorf("-only %s: no such figure; there are %s", p, strings.Join(names, ", "))
		}
	}
	return chosen, nil
}
