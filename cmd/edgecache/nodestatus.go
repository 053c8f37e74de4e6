package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/registry"
)

func statusCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state of a node, its registries and its plugins",
		Example: "  edgecache status\n" +
			"  edgecache status -o json --token-file admin.token",
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.Ask(func(c *client.Client) error {
				status, err := c.Status(cmd.Context())
				if err != nil {
					return err
				}
				if status.Node == "" {
					return cli.NotAdminPort(c.Address(), "it does not answer with the status of a node")
				}
				registries, err := c.Registries(cmd.Context())
				if err != nil {
					return err
				}
				plugins, err := c.Plugins(cmd.Context())
				if err != nil {
					return err
				}
				forecasts, err := c.Coverage(cmd.Context())
				if err != nil {
					return err
				}
				if g.Output == "json" {
					return g.PrintJSON(report.NodeState{NodeStatus: status, Registries: registries, Plugins: plugins, Coverage: forecasts})
				}
				fault.SetFlags(&status, g.Given) // the node knows only those for its own machine
				printStatus(g.Stdout, status)
				if err := printRegistries(g.Stdout, &status, registries); err != nil {
					return err
				}
				printMirrors(g.Stdout, status.Mirrors)
				printFlaws(g.Stdout, registries)
				report.PrintCoverage(g.Stdout, forecasts, status.Parent != nil)
				if err := printFeeds(g.Stdout, status.Feeds); err != nil {
					return err
				}
				printUnmatched(g.Stdout, status.Unmatched)
				if len(plugins) == 0 {
					return nil
				}
				return printPlugins(g.Stdout, plugins)
			})
		},
	}
}

// printStatus prints the state of the node in a few lines.
func printStatus(w io.Writer, s registry.NodeStatus) {
	state := "ready"
	if !s.Ready {
		state = "not ready"
	}
	fmt.Fprintf(w, "%s  edgecache %s, %s, up %s\n", term.Clean(s.Node), releases.Number(s.Version), state, term.Short(time.Duration(s.UptimeMS)*time.Millisecond))
	printDegraded(w, s)
	if c := s.Compiling; c != nil {
		fmt.Fprintf(w, "compiling: plugin %s, for %s\n", term.Clean(c.Plugin), term.Short(time.Duration(c.ForMS)*time.Millisecond))
	}
	if s.Parent != nil {
		printParent(w, s.Parent)
	}
	if l := s.Leaves; l != nil && l.Connected > 0 {
		fmt.Fprintf(w, "leaves: %d connected to this node, %d synced, at most %d\n", l.Connected, l.Synced, l.Limit)
	}
	if l := s.Leaves; l != nil && l.Refused > 0 {
		fmt.Fprintf(w, "leaves: %d refused, which `edgecache members` lists: %s\n", l.Refused, term.Clean(l.Reason))
	}
	fmt.Fprintf(w, "memory: %s, %s of %s\n", term.Plural(s.Memory.Entries, "entry"), term.Bytes(s.Memory.Bytes), term.Bytes(s.Memory.Limit))
	if s.Store != nil {
		fmt.Fprintf(w, "store: %s, %s, %s of %s, %s in the journal\n", term.Clean(s.Store.State), term.Plural(int(s.Store.Entries), "entry"),
			term.Bytes(s.Store.Bytes), term.Bytes(s.Store.Limit), term.Plural(int(s.Store.Journal), "invalidation"))
		if s.Store.Error != "" && !told(s.Degraded, s.Store.Error) {
			term.WriteWrapped(w, "store error: "+term.Clean(s.Store.Error))
		}
	}
	if s.Copies != nil {
		printCopies(w, s.Copies)
	}
	printRequests(w, "requests", allRequests(&s))
	if c := s.Nacos; c != nil {
		fmt.Fprintf(w, "clients of Nacos: %s, %s, %d proxied\n", term.Plural(c.Connections, "connection"), term.Plural(c.Subscriptions, "subscription"), c.Proxied)
	}
}

// told reports whether one of the reasons contains an error already.
func told(reasons []string, wrong string) bool {
	return slices.ContainsFunc(reasons, func(reason string) bool { return strings.Contains(reason, wrong) })
}

func printRegistries(w io.Writer, s *registry.NodeStatus, registries []registry.RegistryStatus) error {
	t := term.NewTable("REGISTRY", "TYPE", "KIND", "STATE", "BREAKER", "REQUESTS", "HIT RATIO", "ERRORS", "ENTRIES", "WATCHES", "CALLS", "FAILURES", "LAST OK", "LAST ERROR")
	for _, r := range registries {
		last := ""
		if r.LastOK != nil {
			last = term.Short(max(time.Since(*r.LastOK), 0)) + " ago"
		}
		problem := ""
		if r.State == "down" { // an error from before the registry recovered would only confuse
			problem = cli.Reason(r.Name, r.LastError)
		}
		if r.Breaker == "closed" {
			r.Breaker = ""
		}
		requests, hitRatio, errors := requestCounts(s.Requests[r.Name]).cells()
		t.Row(r.Name, r.Type, string(r.Kind), r.State, r.Breaker, requests, hitRatio, errors, strconv.Itoa(r.Services), strconv.Itoa(r.Watch.Live),
			strconv.FormatUint(r.Calls, 10), strconv.FormatUint(r.Failures, 10), last, problem)
	}
	if err := t.Print(w); err != nil {
		return err
	}
	for _, r := range registries {
		if r.Warming != nil {
			fmt.Fprintf(w, "registry %s: warming, %d of %d names\n", term.Clean(r.Name), r.Warming.Done, r.Warming.Names)
		}
		if r.Spare != nil {
			oldest := time.Duration(r.Spare.OldestMS) * time.Millisecond
			fmt.Fprintf(w, "registry %s: prefetched entries: %d, up to %s old\n", term.Clean(r.Name), r.Spare.Copies, oldest.Round(time.Second))
		}
	}
	return nil
}

// printFlaws prints what is left out of the registries' data. If that concerns
// only one service, the reasons of the degraded node say so already.
func printFlaws(w io.Writer, registries []registry.RegistryStatus) {
	for _, r := range registries {
		if r.LeftOut < 2 {
			continue
		}
		fmt.Fprintf(w, "\nregistry %s: %d names are unreadable or held back, wholly or in part; that part is left out or served as it was:\n", term.Clean(r.Name), r.LeftOut)
		for _, flaw := range r.Flaws.List() {
			term.WriteWrapped(w, "  "+term.Clean(flaw))
		}
		if more := r.LeftOut - len(r.Flaws.List()); more > 0 {
			fmt.Fprintf(w, "  and %d more\n", more)
		}
	}
}

func printMirrors(w io.Writer, mirrors []registry.MirrorStatus) {
	for _, m := range mirrors {
		line, joint := fmt.Sprintf("mirror %s: %s", m.Name, report.Reach(&m)), "; bypassed"
		for _, reason := range report.PassReasons(&m) {
			line, joint = fmt.Sprintf("%s%s %d for %s", line, joint, m.Passed[reason], reason), ","
		}
		term.WriteWrapped(w, term.Clean(line))
		printServers(w, &m)
		if m.Fetches != nil {
			printRequests(w, "mirror "+term.Clean(m.Name)+": fetches of handlers", m.Fetches)
		}
		if m.StrangerBanned {
			term.WriteWrapped(w, term.Clean("mirror "+m.Name+": the origin limits the node's stranger, so pages get no new copies for an outage; "+
				"if the site is not for everybody, set fetch_as_stranger: false"))
		}
		say := func(format string, headers []string) {
			if len(headers) > 0 {
				term.WriteWrapped(w, term.Clean(fmt.Sprintf("mirror %s: "+format, m.Name, strings.Join(headers, ", "))))
			}
		}
		for _, sentence := range slices.Concat(m.RefusedPurges, m.Warnings) {
			say("%s", []string{sentence})
		}
		say("requests bypass the cache until vary has %s", m.MissingVary)
		say("requests with %s bypass the cache, because that is named like a credential", m.CredentialHeaders)
		say("each request has a new %s, and so misses; if responses do not depend on it, add it to forward", m.ChangingHeaders)
		say("the profile %[2]s is made for such requests, and keeps more of them through an outage; set `profile: %[2]s`, or --profile %[2]s", strings.Fields(m.AdvisedProfile))
	}
}

// mostServers bounds the lines for one origin. The output in JSON has all servers.
const mostServers = 10

// printServers begins with those that are left out.
func printServers(w io.Writer, m *registry.MirrorStatus) {
	switch {
	case m.Service != "":
		fmt.Fprintln(w, term.Clean(fmt.Sprintf("mirror %s: the service %s has %s", m.Name, m.Service, term.Plural(len(m.Servers), "usable instance"))))
	case m.Servers != nil:
		fmt.Fprintln(w, term.Clean(fmt.Sprintf("mirror %s: balances %s", m.Name, term.Plural(len(m.Servers), "server"))))
	}
	servers := slices.Clone(m.Servers)
	slices.SortStableFunc(servers, func(a, b registry.ServerStatus) int { return strings.Compare(a.State, b.State) })
	for _, s := range servers[:min(len(servers), mostServers)] {
		line := fmt.Sprintf("%s %s, requests %d, busy %d", s.Address, strings.ReplaceAll(s.State, "_", " "), s.Requests, s.Busy)
		if s.LastError != "" {
			line += ": " + cli.Reason(m.Name, s.LastError)
		}
		fmt.Fprintln(w, "  "+term.Clean(line))
	}
	if more := len(servers) - mostServers; more > 0 {
		fmt.Fprintf(w, "  and %d more\n", more)
	}
}

func printFeeds(w io.Writer, feeds []registry.FeedStatus) error {
	if len(feeds) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := term.NewTable("FEED", "STATE", "CHANGES", "SKIPPED", "LOST", "DELAY", "LAST OK", "LAST NAME", "LAST ERROR")
	for _, f := range feeds {
		last, delay := "", ""
		if f.LastOK != nil {
			last = term.Short(max(time.Since(*f.LastOK), 0)) + " ago"
		}
		if f.Changes > 0 {
			delay = term.Short(time.Duration(f.DelayMS) * time.Millisecond)
		}
		state, count := f.State, func(n uint64) string { return strconv.FormatUint(n, 10) }
		if f.Reader != "" { // a zero would say that the reader has skipped nothing
			state, count = f.State+", "+f.Reader+" reads", func(uint64) string { return "" }
		}
		t.Row(f.Name, state, count(f.Changes), count(f.Skipped), count(f.Lost), delay, last, f.LastName, cli.Reason(f.Name, f.LastError))
	}
	return t.Print(w)
}

func printPlugins(w io.Writer, plugins []registry.PluginStatus) error {
	fmt.Fprintln(w)
	t := term.NewTable("PLUGIN", "KIND", "RUNS", "SHA256", "GENERATION", "STATE", "BREAKER", "CALLS", "CACHED", "FAILURES", "LAST ERROR")
	for _, p := range plugins {
		t.Row(p.Name, p.Kind, p.Plugin, p.SHA256[:min(12, len(p.SHA256))], strconv.Itoa(p.Generation), p.State, p.Breaker,
			strconv.FormatUint(p.Calls, 10), strconv.FormatUint(p.Memoized, 10), strconv.FormatUint(report.FailuresOf(&p), 10), cli.Reason(p.Name, p.Problem()))
	}
	return t.Print(w)
}

func printDegraded(w io.Writer, s registry.NodeStatus) {
	if u := s.Unsynced; u != nil {
		term.WriteWrapped(w, term.Clean(fmt.Sprintf("degraded: unsynced, because %s. Clients get %s. %s", u.Because, u.ClientsGet, u.Remedy)))
	}
	for _, f := range s.Faults {
		if !explainsUnsynced(s.Unsynced, f) {
			term.WriteWrapped(w, "degraded: "+term.Clean(faultLine(f, s.Outages)))
		}
	}
	for _, o := range s.Outages {
		if o.Of != "parent" || s.Unsynced == nil { // or else the first line has said it
			term.WriteWrapped(w, term.Clean("outage: "+o.What+" "+withLocalTimes(o.ClientsGet)+" "+o.Remedy))
		}
	}
}

// explainsUnsynced reports whether the line about an unsynced node has told of a fault already.
func explainsUnsynced(u *registry.UnsyncedStatus, f fault.Fault) bool {
	return u != nil && (f.Kind == fault.Unsynced || strings.HasPrefix(f.Text, u.Because+": "))
}

// faultLine returns a fault with its remedy, unless an outage gives that.
func faultLine(f fault.Fault, outages []registry.Outage) string {
	explains := func(o registry.Outage) bool { return slices.Contains(o.Reasons, f.Text) }
	if f.Remedy == "" || slices.ContainsFunc(outages, explains) {
		return cli.Reason("", f.Text)
	}
	return cli.Reason("", fault.What(f)+"; "+f.Remedy)
}

var utcTime = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

func withLocalTimes(text string) string {
	return utcTime.ReplaceAllStringFunc(text, func(utc string) string {
		if t, err := time.Parse(time.RFC3339, utc); err == nil {
			return clockText(t)
		}
		return utc
	})
}
