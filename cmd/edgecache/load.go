package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/load"
	"github.com/edgecache/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/textfile"
)

// mostNames is the greatest number of names that a load test asks for.
const mostNames = 1_000_000

// usualProbes is how many probes a second go with --invalidate, at most.
const usualProbes = 10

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
}

func loadCommand(g *globals) *cobra.Command {
	f := &loadFlags{}
	cmd := &cobra.Command{
		Use:   "load",
		Short: "Load-test nodes over HTTP, and plot the latencies",
		Long: "Send requests at a steady rate, and measure the answers. The latency of an answer\n" +
			"counts from when its request was due, so that a stall shows in all requests that\n" +
			"it delays. Ctrl-C ends the test with the result so far.\n\n" +
			"Several nodes of --data share the rate, and each has a row in the result. With\n" +
			"--invalidate or --probes, the result says how long invalidations took to show on them.\n\n" +
			"Exit code 5 says that a --fail came true, or that --compare found the node worse.",
		Example: "  edgecache load --data 127.0.0.1:7400 --rate 2000 --for 10s --svg load.svg\n" +
			"  edgecache load --data 127.0.0.1:7400,127.0.0.1:7410 --rate 2000 --invalidate 10\n" +
			"  edgecache load --rate 2000 --fail 'p99>5ms' --save new.json --compare old.json",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return g.load(cmd, f) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&f.data, "data", nil, "data ports of the nodes that share the lookups (else --address gets them); repeatable")
	flags.StringVar(&f.options.URL, "url", "", "look up this URL instead, of any server; "+load.Placeholder+" stands for the name")
	flags.IntVar(&f.names, "names", 10_000, "ask for so many names of the node's list")
	flags.StringVar(&f.from, "from", "", "file with the names, one a line, instead of the node's list")
	flags.Float64Var(&f.options.Zipf, "zipf", 1.1, "how much more often the first names are wanted; 0: all alike")
	flags.Uint64Var(&f.options.Seed, "seed", 1, "chooses the names; the same seed asks for the same ones")
	flags.StringVar(&f.rate, "rate", "0", "requests a second, to all nodes together; 0: as many as are answered")
	flags.IntVar(&f.options.Connections, "connections", 0, "connections, with one request at a time on each (default 64, or 8 for each node)")
	flags.IntVar(&f.options.Threads, "threads", 1, "processors that send requests")
	flags.DurationVar(&f.options.For, "for", 30*time.Second, "how long")
	flags.DurationVar(&f.options.Timeout, "timeout", 5*time.Second, "give up an answer after that")
	flags.StringVar(&f.mix, "mix", "lookup=100", "shares of lookup, batch (of "+strconv.Itoa(load.BatchSize)+" names) and watch")
	flags.StringVar(&f.invalidations, "invalidate", "0", "also invalidate so many names a second")
	flags.StringVar(&f.probes, "probes", "", "invalidations a second that are timed to each node (default: up to "+strconv.Itoa(usualProbes)+" with --invalidate and several nodes)")
	flags.StringArrayVar(&f.limits, "fail", nil, "exit with 5 if this comes true, like 'p99>5ms' or 'failed>0.1%'; repeatable")
	flags.StringVar(&f.compare, "compare", "", "compare with the result in this file, which --save wrote")
	flags.StringVar(&f.saveJSON, "save", "", "write the result to this file, as JSON")
	flags.StringVar(&f.saveSVG, "svg", "", "draw the result into this file")
	flags.BoolVar(&f.yes, "yes", false, "do not ask before a load test of another machine")
	return cmd
}

func (g *globals) load(cmd *cobra.Command, f *loadFlags) error {
	limits, old, err := f.resolve(g, cmd)
	if err != nil {
		return err
	}
	if err := mayLoad(f.loaded(), f.yes, asker(cmd, g.stderr)); err != nil {
		return err
	}
	if err := f.readNames(cmd.Context(), g); err != nil {
		return err
	}
	if f.options.TLS, err = g.tlsConfig(); err != nil {
		return err
	}
	f.options.Progress = g.loadProgress()
	f.options.Every = max(time.Second, (f.options.For / 30).Truncate(time.Second))
	result, err := load.Run(cmd.Context(), f.options)
	if err != nil {
		return err
	}
	if err := f.save(result); err != nil {
		return err
	}
	return g.printLoad(result, old, limits)
}

// resolve reads the flags that are more than a number, and all files but that of
// the names. So a mistake is found before the test, not after it.
func (f *loadFlags) resolve(g *globals, cmd *cobra.Command) (limits []load.Limit, old *load.Result, err error) {
	o := &f.options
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
	for _, text := range f.limits {
		l, mistake := load.ParseLimit(text)
		if mistake != nil {
			err = errors.Join(err, fmt.Errorf("--fail %w", mistake))
		}
		limits = append(limits, l)
	}
	if err = errors.Join(err, f.aim(g), o.Check()); err != nil {
		return nil, nil, term.Usage(cmd, err)
	}
	if f.compare != "" {
		if old, err = readResult(f.compare); err != nil {
			return nil, nil, fmt.Errorf("--compare %w", err)
		}
	}
	return limits, old, nil
}

// aim sets where the requests go.
func (f *loadFlags) aim(g *globals) error {
	o := &f.options
	o.Admin, o.Token = g.address, g.token
	if o.URL != "" {
		o.Token = "" // it is nobody else's business
		if len(f.data) > 0 || o.Mix[load.Batch]+o.Mix[load.Watch] > 0 || o.Invalidations > 0 || o.Probes > 0 {
			return errors.New("--url is for lookups of any server, and goes with none of --data, --invalidate, --probes, and batches and watches in --mix")
		}
		return nil
	}
	for _, node := range f.data {
		if node = strings.TrimRight(strings.TrimSpace(node), "/"); node == "" {
			return errors.New("--data has an empty address; host:port or a URL expected")
		}
		if !strings.Contains(node, "://") {
			node = g.scheme(node) + "://" + node
		}
		g.warnOfToken(node, "http.tls")
		o.Nodes = append(o.Nodes, node)
	}
	if len(o.Nodes) == 0 {
		o.Nodes = []string{g.address}
	}
	return nil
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
	rate, err := strconv.ParseFloat(strings.TrimSuffix(text, "/s"), 64)
	if err != nil || !(rate >= 0) {
		return 0, fmt.Errorf("%s %s: a number a second expected, like 100 or 100/s", flag, text)
	}
	return rate, nil
}

// namesIn returns the names in a file, which has one in each line.
func namesIn(path string) (names []string, err error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	for line := range textfile.EachLine(textfile.LineFeeds(text)) {
		if len(names) == mostNames {
			return nil, fmt.Errorf("%s: line %d: more than %d names; keep the most wanted ones", path, line.Number, mostNames)
		}
		names = append(names, line.Text)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s: no names; one in each line expected", path)
	}
	return names, nil
}

// readNames gets the names from the file, or else from the node.
func (f *loadFlags) readNames(ctx context.Context, g *globals) error {
	o := &f.options
	if f.from == "" && !o.NeedsNames() {
		return nil
	}
	if f.from != "" {
		var err error
		if o.Names, err = namesIn(f.from); err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		return nil
	}
	err := g.ask(func(c *client.Client) error {
		for row, err := range c.List(ctx, client.ListQuery{Limit: min(f.names, 1000)}) {
			if err != nil {
				return err
			}
			if n := len(o.Names); n > 0 && o.Names[n-1] == row.Name { // several registries have it
				continue
			}
			if o.Names = append(o.Names, row.Name); len(o.Names) == f.names {
				break
			}
		}
		return nil
	})
	if err == nil && len(o.Names) == 0 {
		err = fmt.Errorf("%s lists no names; --from names a file with some", g.address)
	}
	return err
}

// save writes the files that were asked for.
func (f *loadFlags) save(r *load.Result) error {
	if f.saveJSON != "" {
		text, err := json.MarshalIndent(r, "", "  ")
		if err == nil {
			err = os.WriteFile(f.saveJSON, append(text, '\n'), 0o644)
		}
		if err != nil {
			return fmt.Errorf("--save: %w", err)
		}
	}
	if f.saveSVG != "" {
		if err := os.WriteFile(f.saveSVG, r.SVG(loadTitle(r)), 0o644); err != nil {
			return fmt.Errorf("--svg: %w", err)
		}
	}
	return nil
}

// loaded returns the URLs of the ports that get the load.
func (f *loadFlags) loaded() []string {
	o := &f.options
	urls := append([]string{o.URL}, o.Nodes...)
	if o.Invalidations > 0 || o.Probes > 0 {
		urls = append(urls, o.Admin)
	}
	return urls
}

// mayLoad returns an error if a load test of these URLs would load other
// machines and the user does not want that. ask is nil if nobody can be asked.
func mayLoad(urls []string, yes bool, ask func(question string) bool) error {
	i := slices.IndexFunc(urls, func(u string) bool { return !isThisMachine(u) })
	if i < 0 || yes {
		return nil
	}
	why := fmt.Sprintf("%s is another machine, and a load test may take it down", term.Clean(cmp.Or(urls[i], "this")))
	if ask == nil {
		return fmt.Errorf("%s: --yes says that you want that", why)
	}
	if !ask(why + ". Go on? [y/N] ") {
		return errors.New("nothing was sent")
	}
	return nil
}

// asker returns a function that asks the user a question, or nil if there is no
// terminal.
func asker(cmd *cobra.Command, out io.Writer) func(string) bool {
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(in) {
		return nil
	}
	return func(question string) bool {
		fmt.Fprint(out, question)
		answered := make(chan string, 1)
		go func() {
			line, _ := bufio.NewReader(in).ReadString('\n') // without an answer it is no
			answered <- line
		}()
		select {
		case line := <-answered:
			return strings.EqualFold(strings.TrimSpace(line), "y") || strings.EqualFold(strings.TrimSpace(line), "yes")
		case <-cmd.Context().Done():
			return false
		}
	}
}
