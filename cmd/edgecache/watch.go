package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
)

func watchCommand(g *cli.Globals) *cobra.Command {
	var flags lookupFlags
	var prefix string
	cmd := &cobra.Command{
		Use:   "watch NAME…",
		Short: "Print changes of services as they happen, until Ctrl-C",
		Example: "  edgecache watch web payments\n" +
			"  edgecache watch --prefix ''",
		RunE: func(cmd *cobra.Command, args []string) error {
			q := client.WatchQuery{Services: args, Query: flags.resolve()}
			if cmd.Flags().Changed("prefix") {
				q.Prefix = &prefix
			}
			if len(args) == 0 && q.Prefix == nil {
				return term.Usage(cmd, errors.New("a NAME or --prefix expected (--prefix '' is all)"))
			}
			return watch(g, cmd.Context(), q)
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&prefix, "prefix", "", "names that begin so; '' is all")
	return cmd
}

func watch(g *cli.Globals, ctx context.Context, q client.WatchQuery) error {
	o := g.ClientOptions()
	o.Logger = slog.New(slog.NewTextHandler(g.Stderr, nil))
	c, err := client.New(o)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Ready(ctx); err != nil { // without this, Watch would try a wrong address for ever, and print nothing
		return g.Explain(c.Address(), err)
	}
	known := map[string]*client.Service{}
	for event, err := range c.Watch(ctx, q) {
		if err != nil {
			if ctx.Err() != nil {
				return nil // Ctrl-C is how a watch ends
			}
			return g.Explain(c.Address(), err)
		}
		if err := printEvent(g, event, known); err != nil {
			return err
		}
	}
	return nil
}

// printEvent prints an event on one line. known has the newest state of each
// service, with which it finds out what has changed.
func printEvent(g *cli.Globals, e client.Event, known map[string]*client.Service) error {
	if g.Output == "json" {
		return json.NewEncoder(g.Stdout).Encode(newEventJSON(e))
	}
	text := ""
	switch e.Kind {
	case client.Reset:
		clear(known)
	case client.Upsert:
		text = term.Plural(len(e.Service.Instances), "instance") + difference(known[e.Name], e.Service)
		if e.Service.Freshness.Stale {
			text += ", " + term.Freshness(e.Service.Freshness.Age, true)
		}
		known[e.Name] = e.Service
	case client.Delete:
		delete(known, e.Name)
	case client.Unavailable:
		text = e.Problem.Error()
	case client.Synced:
		text = term.Plural(len(known), "name") + ", changes follow"
	}
	line := fmt.Sprintf("%s  %-11s  %-20s  %s", time.Now().Format("15:04:05.000"), e.Kind, e.Name, text)
	_, err := fmt.Fprintln(g.Stdout, term.Clean(strings.TrimRight(line, " ")))
	return err
}

type eventJSON struct {
	Event    client.EventKind `json:"event"`
	ID       string           `json:"id,omitempty"`
	Name     string           `json:"name,omitempty"`
	Registry string           `json:"registry,omitempty"`
	Index    uint64           `json:"index,omitempty"`
	Service  *serviceJSON     `json:"service,omitempty"`
	Problem  *client.Problem  `json:"problem,omitempty"`
}

func newEventJSON(e client.Event) eventJSON {
	out := eventJSON{Event: e.Kind, ID: e.ID, Name: e.Name, Registry: e.Registry, Index: e.Index, Problem: e.Problem}
	if e.Service != nil {
		s := newServiceJSON(e.Service)
		out.Service = &s
	}
	return out
}

// maxDifferences is how many instances a line names at most.
const maxDifferences = 4

// difference names the instances that were added (+), removed (-) or changed
// (~).
func difference(before, now *client.Service) string {
	if before == nil {
		return ""
	}
	old := map[string]client.Instance{}
	for _, in := range before.Instances {
		old[in.ID] = in
	}
	var parts []string
	for _, in := range now.Instances {
		was, ok := old[in.ID]
		delete(old, in.ID)
		switch {
		case !ok:
			parts = append(parts, "+"+in.ID)
		case !reflect.DeepEqual(was, in):
			part := "~" + in.ID
			if was.Health != in.Health {
				part += " " + cmp.Or(in.Health, "unknown")
			}
			parts = append(parts, part)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(old)) {
		parts = append(parts, "-"+id)
	}
	if len(parts) == 0 {
		return ""
	}
	if len(parts) > maxDifferences {
		parts = append(parts[:maxDifferences], fmt.Sprintf("and %d more", len(parts)-maxDifferences))
	}
	return ": " + strings.Join(parts, ", ")
}
