// Package loadcmd is the command `load`. Package load sends the requests.
package loadcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/internal/load"
)

// mostNames is the greatest number of names that a load test asks for.
const mostNames = 1_000_000

// usualProbes is how many probes a second go with --invalidate, at most.
const usualProbes = 10

// usualMostConnections bounds the connections that a test at a rate adds by itself.
const usualMostConnections = 1024

// usualStep is how long each rate of --within is tried.
const usualStep = 5 * time.Second

// loadFlags are the flags of `load`.
type loadFlags struct {
	options                     load.Options
	data                        []string
	from, mix                   string
	rate, invalidations, probes string
	names                       int
	yes                         bool
	limits                      []string
	compare, saveJSON, saveSVG  string
	requests                    string
	list                        load.ListOptions
	request                     requestFlags
	within                      time.Duration
}

func Command(g *cli.Globals) *cobra.Command {
	f := &loadFlags{}
	cmd := &cobra.Command{
		Use:   "load [URL]",
		Short: "Load-test nodes over HTTP, and plot the latencies",
		Long: "Send requests at a steady rate, and measure the answers. The latency of an answer\n" +
			"counts from when its request was due, so that a stall shows in all requests that\n" +
			"it delays. Ctrl-C ends the test with the result so far.\n\n" +
			"The requests are lookups of the node's names, or a URL, or those in --requests:\n" +
			"URLs, paths, vegeta's targets, or an access log of edgecache or nginx.\n\n" +
			"Several nodes of --data share the rate, and each has a row in the result. With\n" +
			"--invalidate or --probes, the result says how long invalidations took to show on them.\n\n" +
			"Exit code 5 says that a --fail came true, that --compare found the node worse,\n" +
			"that such a check had failures or did not send all requests on time, or that\n" +
			"a pass was interrupted or had only failures.",
		Example: "  edgecache load --data 127.0.0.1:7400 --rate 2000 --for 10s --svg load.svg\n" +
			"  edgecache load --data 127.0.0.1:7400,127.0.0.1:7410 --rate 2000 --invalidate 10\n" +
			"  edgecache load http://127.0.0.1:7480/users -H 'Accept: application/json' --within 10ms\n" +
			"  edgecache load http://127.0.0.1:7480 --requests access.log.gz\n" +
			"  edgecache load --rate 2000 --fail 'p99>5ms' --save new.json --compare old.json",
		Args: f.takeURL,
		RunE: func(cmd *cobra.Command, _ []string) error { return run(g, cmd, f) },
	}
	f.add(cmd.Flags())
	cmd.SetFlagErrorFunc(loadFlagError)
	return cmd
}

func (f *loadFlags) add(flags *pflag.FlagSet) {
	f.request.add(flags, &f.options)
	flags.StringVar(&f.requests, "requests", "", "file with URLs, paths, vegeta's targets, or an access log; -: standard input")
	flags.BoolVar(&f.options.Once, "once", false, "send each name or request once, in order (default for a log)")
	flags.Float64Var(&f.options.Speed, "speed", 0, "replay a log by its own times, so many times faster")
	flags.BoolVar(&f.list.Writes, "writes", false, "also send the writes in --requests, whatever its format")
	flags.StringVar(&f.list.Mirror, "mirror", "", "replay only the requests to this mirror in a log of edgecache")
	flags.DurationVar(&f.within, "within", 0, "find the highest rate whose p99 is within this, and that meets no --fail")
	flags.StringArrayVar(&f.data, "data", nil, "data ports of the nodes that share the lookups (else --address gets them); repeatable")
	flags.StringVar(&f.options.URL, "url", "", "look up this URL instead, of any server; "+load.Placeholder+" stands for the name")
	flags.IntVar(&f.names, "names", 10_000, "ask for so many names of the node's list")
	flags.StringVar(&f.from, "from", "", "file with the names, one a line, instead of the node's list")
	flags.Float64Var(&f.options.Zipf, "zipf", 1.1, "how much more often the first names are wanted; 0: all alike")
	flags.Uint64Var(&f.options.Seed, "seed", 1, "chooses the names; the same seed asks for the same ones")
	flags.StringVarP(&f.rate, "rate", "q", "0", "requests a second, to all nodes together; 0: as many as are answered")
	flags.IntVarP(&f.options.Connections, "connections", "c", 0, "connections, with one request at a time on each (default 64, or 8 for each node; at a rate up to "+strconv.Itoa(usualMostConnections)+")")
	flags.IntVar(&f.options.Threads, "threads", 1, "processors that send requests")
	flags.DurationVarP(&f.options.For, "for", "z", 30*time.Second, "how long; one pass has no limit by default, and a step of --within takes "+usualStep.String())
	flags.DurationVar(&f.options.Timeout, "timeout", 5*time.Second, "give up an answer after that")
	flags.StringVar(&f.mix, "mix", "lookup=100", "shares of lookup, batch (of "+strconv.Itoa(load.BatchSize)+" names) and watch")
	flags.StringVar(&f.invalidations, "invalidate", "0", "also invalidate so many names a second")
	flags.StringVar(&f.probes, "probes", "", "invalidations a second that are timed to each node (default: up to "+strconv.Itoa(usualProbes)+" with --invalidate and several nodes)")
	flags.StringArrayVar(&f.limits, "fail", nil, "exit with 5 if this comes true, like 'p99>5ms' or 'failed>0.1%'; repeatable")
	flags.StringVar(&f.compare, "compare", "", "compare with the result in this file, which --save wrote")
	flags.StringVar(&f.saveJSON, "save", "", "write the result to this file, as JSON")
	flags.StringVar(&f.saveSVG, "svg", "", "draw the result into this file")
	flags.BoolVar(&f.yes, "yes", false, "do not ask before a load test of another machine")
}

// takeURL reads the arguments. Its errors quote none, since a header that has lost
// its quotes ends up there.
func (f *loadFlags) takeURL(_ *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
	case len(args) > 1 || f.options.URL != "":
		return errors.New("one URL expected; --requests takes a file with several, and a header needs quotes")
	case strings.Contains(args[0], "://"):
		f.options.URL = args[0]
	case hostAndPort.MatchString(args[0]):
		f.options.URL = "http://" + args[0]
	default:
		return errors.New("a URL like http://127.0.0.1:7480/users expected; --requests takes a file")
	}
	return nil
}

var hostAndPort = regexp.MustCompile(`^[^/]+:\d+([/?]|$)`)

func run(g *cli.Globals, cmd *cobra.Command, f *loadFlags) error {
	o := &f.options
	defer func() {
		if o.List != nil {
			o.List.Close()
		}
	}()
	limits, old, err := f.resolve(g, cmd)
	if err != nil {
		return err
	}
	if err := mayLoad(f.loaded(), f.yes, asker(cmd, g.Stderr)); err != nil {
		return err
	}
	if err := f.readNames(cmd.Context(), g); err != nil {
		return err
	}
	if o.TLS, err = g.TLSConfig(); err != nil {
		return err
	}
	settleHost(cmd.Context(), g, o)
	o.Progress, o.Every = loadProgress(g), max(time.Second, (o.Lasts()/30).Truncate(time.Second))
	before := mirrorCounts(g, cmd.Context(), f)
	var result *load.Result
	if f.within > 0 {
		result, err = load.FindRate(cmd.Context(), *o, limits, func(s load.Step) { stepProgress(g, s) })
	} else {
		result, err = load.Run(cmd.Context(), *o)
	}
	if err != nil {
		return err
	}
	result.Interrupted = cmd.Context().Err() != nil
	for _, hint := range loadHints(result, g.Token != "" && o.Token == "") {
		fmt.Fprintln(g.Stderr, hint)
	}
	if o.KeepsHosts() && slices.ContainsFunc(result.All.Failures, refusesHost) {
		fmt.Fprintln(g.Stderr, "each request has its line's host: add those to the mirror's server_names, or replace them all with -H 'Host: localhost'")
	}
	out := JSON{Result: result, Coverage: forecast(g, cmd.Context(), f, result, before)}
	return errors.Join(f.save(result), printLoad(g, out, old, limits))
}

// resolve reads the flags that are more than a number, and all files but that of
// the names. So a mistake is found before the test, not after it.
func (f *loadFlags) resolve(g *cli.Globals, cmd *cobra.Command) (limits []load.Limit, old *load.Result, err error) {
	limits, err = f.parse()
	if err = errors.Join(err, f.request.apply(&f.options), f.aim(g)); err != nil {
		return nil, nil, term.Usage(cmd, err)
	}
	if err := errors.Join(f.sparesInputs(), writable("--save", f.saveJSON), writable("--svg", f.saveSVG)); err != nil {
		return nil, nil, err
	}
	if f.compare != "" {
		if old, err = readResult(f.compare); err != nil {
			return nil, nil, fmt.Errorf("--compare %w", err)
		}
	}
	if err := f.openList(cmd.Context(), g); err != nil {
		return nil, nil, err
	}
	if err := errors.Join(f.pace(cmd.Flags().Changed("for")), f.options.Check()); err != nil {
		return nil, nil, term.Usage(cmd, err)
	}
	if isCheck := len(limits) > 0 || old != nil; isCheck && f.options.List != nil && f.options.List.Damaged() {
		return nil, nil, &cli.ExitError{Code: cli.ExitMissed, Err: errors.New("a check cannot pass, since it would leave out the unreadable lines of --requests")}
	}
	return limits, old, nil
}

// pace sets the defaults that depend on the kind of the test.
func (f *loadFlags) pace(timed bool) error {
	o := &f.options
	isLog := o.List != nil && o.List.Log
	o.Once = o.Once || isLog && f.within == 0
	switch {
	case timed:
	case f.within > 0:
		o.For = usualStep
	case o.Once:
		o.For = 0
	}
	if o.Connections == 0 {
		o.MaxConnections = usualMostConnections
	}
	switch {
	case o.List == nil && f.list.Writes:
		return errors.New("--writes is for a file in --requests")
	case !isLog && f.list.Mirror != "":
		return errors.New("--mirror is for an access log in --requests")
	case f.within < 0:
		return errors.New("--within: a latency like 10ms expected")
	case f.within > 0 && (o.Once || f.compare != ""):
		return errors.New("--within goes with neither --once nor --compare")
	}
	return nil
}

// parse reads the rates, the shares and the limits.
func (f *loadFlags) parse() (limits []load.Limit, err error) {
	o := &f.options
	if list := strings.Join(f.data, ","); list != "" { // pflag's own lists quote their text in errors, and this may be curl's body
		f.data = strings.Split(list, ",")
	} else {
		f.data = nil
	}
	var errs [5]error
	o.Rate, errs[0] = perSecond("--rate", f.rate)
	o.Invalidations, errs[1] = perSecond("--invalidate", f.invalidations)
	if o.Mix, err = load.ParseMix(f.mix); err != nil {
		errs[2] = fmt.Errorf("--mix %w", err)
	}
	if f.names < 1 || f.names > mostNames {
		errs[3] = fmt.Errorf("--names %d: 1 to %d expected", f.names, mostNames)
	}
	if f.probes != "" {
		o.Probes, errs[4] = perSecond("--probes", f.probes)
	} else if len(f.data) > 1 {
		o.Probes = min(o.Invalidations, usualProbes)
	}
	err = errors.Join(errs[:]...)
	if f.within > 0 {
		f.limits = append(f.limits, "p99>"+f.within.String())
	}
	for _, text := range f.limits {
		l, mistake := load.ParseLimit(text)
		if mistake != nil {
			err = errors.Join(err, fmt.Errorf("--fail %w", mistake))
		}
		limits = append(limits, l)
	}
	return limits, err
}

// readResult reads the result of an earlier load test.
func readResult(path string) (*load.Result, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var r load.Result
	if err := json.Unmarshal(text, &r); err != nil || len(r.Periods) == 0 {
		return nil, fmt.Errorf("%s: the result of a load test expected, as --save or --output json write it", path)
	}
	return &r, nil
}

// perSecond reads a rate, such as 100 or 100/s.
func perSecond(flag, text string) (float64, error) {
	var rate units.Rate
	if err := rate.UnmarshalText([]byte(text)); err != nil || !(rate >= 0) {
		return 0, fmt.Errorf("%s %s: a number a second expected, like 100, or a rate like 5000/h", flag, text)
	}
	return float64(rate), nil
}
