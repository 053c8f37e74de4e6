package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// lookupFlags are the flags that choose instances.
type lookupFlags struct {
	query client.Query
	kind  string
}

func (f *lookupFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.query.Registry, "registry", "", "ask that registry alone")
	flags.StringVar(&f.kind, "kind", "", "only registries of that kind: service, agent, mcp, tools or value")
	flags.StringVar(&f.query.Health, "health", "", "the worst health kept: passing (default), warning or any")
	flags.StringArrayVar(&f.query.Tags, "tag", nil, "instances with this tag; repeatable, all must match")
	flags.StringVar(&f.query.Version, "version", "", "instances of this version; latest is the latest published")
	flags.StringVar(&f.query.Zone, "zone", "", "instances in this zone")
	flags.StringVar(&f.query.Port, "port", "", "the endpoint of that name is the main one")
	flags.StringVar(&f.query.Filter, "filter", "", `expression over an instance, as in 'metadata.canary == "true"'`)
}

// resolve returns the query for these flags.
func (f *lookupFlags) resolve() client.Query {
	f.query.Kind = registry.Kind(f.kind)
	return f.query
}

func oneName(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("one NAME expected, found %d", len(args))
	}
	return nil
}

// getFlags are the flags of get.
type getFlags struct {
	lookupFlags
	view            string
	maxAge, wait    time.Duration
	index           uint64
	explain, asJSON bool
}

func getCommand(g *cli.Globals) *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get NAME",
		Short: "Look up a service",
		Example: "  edgecache get web\n" +
			"  edgecache get web --zone eu-1a --view addresses\n" +
			"  edgecache get web --max-age 0s -o json\n" +
			"  edgecache get web --explain\n" +
			"  edgecache get /subjects/orders --explain",
		Args: oneName,
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error { return get(g, cmd, c, args[0], &f) })
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&f.view, "view", "record", "record, document (the registry's own bytes) or addresses")
	cmd.Flags().DurationVar(&f.maxAge, "max-age", 0, "do not use an older answer; 0s always asks the registry")
	cmd.Flags().BoolVar(&f.query.OnlyCached, "only-cached", false, "ask no registry")
	cmd.Flags().DurationVar(&f.wait, "wait", 0, "wait up to this long for the next change")
	cmd.Flags().Uint64Var(&f.index, "index", 0, "with --wait: for a change of what had this index")
	cmd.Flags().BoolVar(&f.explain, "explain", false, "say why the answer is fresh or stale, instead of printing it")
	cmd.Flags().BoolVar(&f.asJSON, "json", false, "the same as --output json")
	return cmd
}

func get(g *cli.Globals, cmd *cobra.Command, c *client.Client, name string, f *getFlags) error {
	q := f.resolve()
	if q.Kind == "" && registry.CheckName(name) != nil { // only a key in Redis can have such a name
		q.Kind = registry.KindValue
	}
	if q.MaxAge = f.maxAge; cmd.Flags().Changed("max-age") && f.maxAge == 0 {
		q.MaxAge = -1
	}
	if f.asJSON {
		g.Output = "json"
	}
	waits := cmd.Flags().Changed("index") || f.wait > 0
	switch {
	case f.view != "record" && f.view != "document" && f.view != "addresses":
		return term.Usage(cmd, fmt.Errorf("--view %s: record, document or addresses expected", f.view))
	case f.explain && waits:
		return term.Usage(cmd, errors.New("--explain does not wait; leave out --wait and --index"))
	case f.explain:
		if target := mirror.TargetOf(name); strings.HasPrefix(target, "/") && f.kind == "" {
			if mirrors := mirrorsOf(cmd.Context(), c, q.Registry); len(mirrors) > 0 {
				return explainURL(g, cmd.Context(), c, mirrors, target)
			}
		}
		return getExplanation(g, cmd.Context(), c, name, q)
	case f.view != "record" && waits:
		return term.Usage(cmd, errors.New("--wait and --index need --view record"))
	case f.view != "record":
		return view(g, cmd.Context(), c, f.view, name, q)
	}
	s, err := lookup(cmd.Context(), c, name, q, f.index, f.wait)
	if err != nil {
		if strings.HasPrefix(name, "/") && len(mirrorsOf(cmd.Context(), c, q.Registry)) > 0 {
			note(g, "for a URL of a mirror, add --explain; only the mirror's own port gives the response")
		}
		return err
	}
	if s.Kind == registry.KindValue && g.Output != "json" {
		return printValue(g, cmd.Context(), c, s, q)
	}
	return printService(g, s)
}

// lookup looks up a name. If wait is set, it returns when the content has
// another index than the given one, or the present one if index is 0, and after
// wait at the latest.
func lookup(ctx context.Context, c *client.Client, name string, q client.Query, index uint64, wait time.Duration) (*client.Service, error) {
	if wait <= 0 {
		return c.Lookup(ctx, name, q)
	}
	if index == 0 {
		s, err := c.Lookup(ctx, name, q)
		p, absent := errors.AsType[*client.Problem](err)
		switch {
		case err == nil:
			index = s.Index
		case absent && p.Status == 404 && p.Index > 0:
			index = p.Index
		default:
			return nil, err
		}
	}
	return c.Wait(ctx, name, q, index, wait)
}

func view(g *cli.Globals, ctx context.Context, c *client.Client, view, name string, q client.Query) error {
	if view == "document" {
		document, _, err := c.Document(ctx, name, q)
		if err != nil {
			return err
		}
		out := g.Unquoted // the document must not be changed, because a signature may cover it
		if term.IsTerminal(out) {
			out = g.Stdout
		}
		_, err = out.Write(document)
		return err
	}
	addresses, err := c.Addresses(ctx, name, q)
	if err != nil {
		return err
	}
	if g.Output == "json" {
		return g.PrintJSON(addresses)
	}
	for _, address := range addresses {
		fmt.Fprintln(g.Stdout, term.Clean(address))
	}
	return nil
}

// serviceJSON is the JSON form of a service, the same as in the node's answers.
type serviceJSON struct {
	AgeMS int64 `json:"age_ms"`
	Stale bool  `json:"stale"`
	*client.Service
}

func newServiceJSON(s *client.Service) serviceJSON {
	return serviceJSON{s.Freshness.Age.Milliseconds(), s.Freshness.Stale, s}
}

// headline returns the first line about a record. parts say what it holds.
func headline(s *client.Service, parts ...string) string {
	age := term.Freshness(s.Freshness.Age, s.Freshness.Stale)
	if details := s.Freshness.Details(); len(details) > 0 {
		age += " (" + strings.Join(details, ", ") + ")"
	}
	what := fmt.Sprintf("%s  %s of %s", term.Clean(s.Name), s.Kind, term.Clean(s.Registry))
	return strings.Join(slices.Concat([]string{what}, parts, []string{age, fmt.Sprint("index ", s.Index)}), ", ")
}

// mostShown is the length of the longest value that get prints without --view document.
const mostShown = 4 << 10

func printValue(g *cli.Globals, ctx context.Context, c *client.Client, s *client.Service, q client.Query) error {
	q.Registry, q.MaxAge = s.Registry, 0 // the lookup has just asked
	value, _, err := c.Document(ctx, s.Name, q)
	if err != nil {
		return err
	}
	fmt.Fprintln(g.Stdout, headline(s, term.Plural(len(value), "byte")))
	if len(value) > mostShown || !utf8.Valid(value) {
		value = []byte("(--view document prints the value as it is)")
	}
	_, err = fmt.Fprintln(g.Stdout, strings.TrimSuffix(string(value), "\n"))
	return err
}

func printService(g *cli.Globals, s *client.Service) error {
	if g.Output == "json" {
		return g.PrintJSON(newServiceJSON(s))
	}
	fmt.Fprintln(g.Stdout, headline(s, term.Plural(len(s.Instances), "instance")))
	t := term.NewTable("ID", "ADDRESS", "HEALTH", "REGION", "ZONE", "VERSION", "WEIGHT", "TAGS")
	for i := range s.Instances {
		in := &s.Instances[i]
		weight := ""
		if in.Weight != nil {
			weight = strconv.FormatFloat(*in.Weight, 'f', -1, 64)
		}
		t.Row(in.ID, address(in), in.Health, in.Region, in.Zone, in.Version, weight, term.Clip(strings.Join(in.Tags, ","), 40))
	}
	if err := t.Print(g.Stdout); err != nil {
		return err
	}
	versions := term.NewTable("VERSION", "STATUS", "LABELS")
	for _, v := range s.Versions {
		versions.Row(v.Version, v.Status, strings.Join(v.Labels, ","))
	}
	return versions.Print(g.Stdout)
}

// address returns the address of an instance, as text.
func address(in *client.Instance) string {
	switch {
	case in.URL != "":
		return in.URL
	case in.Port == 0:
		return in.Address
	}
	return net.JoinHostPort(in.Address, strconv.Itoa(int(in.Port)))
}
