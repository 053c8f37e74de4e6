package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// getExplanation prints why the answer for a name is fresh or stale.
func getExplanation(g *cli.Globals, ctx context.Context, c *client.Client, name string, q client.Query) error {
	x, err := c.Explain(ctx, name, q)
	if err != nil {
		return err
	}
	if g.Output == "json" {
		return g.PrintJSON(x)
	}
	head := x.Name + "  " + x.Outcome
	if x.Outcome == "fresh" || x.Outcome == "stale" {
		head += ", age " + spanText(x.AgeMS)
	}
	if len(x.Details) > 0 {
		head += " (" + strings.Join(x.Details, ", ") + ")"
	}
	lines := []string{head}
	switch {
	case x.Error != "":
		lines = append(lines, cli.Reason("", x.Error))
	case len(x.Accounts) == 0:
		lines = append(lines, "no registry is asked for this name")
	}
	for i := range x.Accounts {
		lines = append(append(lines, ""), accountLines(&x.Accounts[i])...)
	}
	if len(x.Filters) > 0 {
		lines = append(lines, "")
	}
	for _, f := range x.Filters {
		lines = append(lines, filterLine(&f))
	}
	for _, line := range lines {
		fmt.Fprintln(g.Stdout, term.Clean(line))
	}
	return nil
}

func accountLines(a *registry.Account) []string {
	head := cmp.Or(a.Registry, "a part")
	if a.Merge != "" {
		head += " in " + a.Merge
	}
	if head += ": " + a.State; a.Because != "" {
		head += "; " + a.Because
	}
	lines := []string{head}
	row := func(label, text string) { lines = append(lines, fmt.Sprintf("  %-13s %s", label, text)) }
	if w := a.Confirmed; w != nil {
		row("confirmed", spanText(w.AgeMS)+" ago, at "+clockText(w.At)+", "+meansText(w))
	}
	if len(a.Followers) == 0 {
		row("followed by", "nobody; a change is seen at the next fetch")
	}
	for _, f := range a.Followers {
		row("followed by", followerText(f))
	}
	if a.Fresh != nil {
		row("fresh", boundText(a.Fresh))
	}
	if a.Served != nil {
		row("in an outage", boundText(a.Served))
	}
	if a.Confirmed != nil {
		row("invalidation", coveringText(a.Invalidation))
	}
	if a.Error != "" {
		row("last fetch", cli.Reason(a.Registry, a.Error))
	}
	if a.NextTry != nil {
		row("next try", "at "+clockText(*a.NextTry))
	}
	return lines
}

func meansText(w *registry.Witness) string {
	return cmp.Or(map[string]string{
		"fetch":        "by the registry, in a fetch",
		"not-modified": "by the registry, as unchanged",
		"watch":        "by the registry, through a watch",
		"list":         "by the registry, whose list of names lacks it",
		"adapter-copy": "by the registry, for the adapter's replica",
		"exclusion":    "by the node, because the registry cannot have such a name",
		"relay":        "through a cache or replica in between",
		"feed":         "only by the message of a feed",
		"peer":         "by the registry, for the entry of " + cmp.Or(w.Peer, "a peer"),
		"disk":         "by the registry, for the entry on disk",
	}[w.Means], w.Means)
}

func followerText(f registry.Follower) string {
	text := "a " + f.Kind
	if f.Feed != "" {
		text = "the feed " + f.Feed
	}
	switch {
	case f.Self:
		text += " on this node"
	case f.Node != "":
		text += " on " + f.Node
	}
	if !f.Live {
		text += ", which is not live"
	}
	if f.Trouble != "" {
		text += ": " + f.Trouble
	}
	return text
}

func boundText(b *registry.Bound) string {
	by := cmp.Or(b.Source, map[string]string{
		"wish":        "what the registry asks for",
		"expiry":      "the end of the value",
		"watch":       "the watch, whose signs of life renew it",
		"unfollowed":  "fallback_ttl, because a change may have gone unnoticed",
		"provisional": "a recheck, because the answer is the same as before an invalidation",
	}[b.By], b.By)
	if b.LeftMS < 0 {
		return "until " + spanText(-b.LeftMS) + " ago, set by " + by
	}
	left := spanText(b.LeftMS)
	if d := time.Duration(b.LeftMS) * time.Millisecond; d > time.Minute && d < 10*time.Minute {
		left = d.Truncate(time.Second).String() // whole minutes would seem to contradict the clock time
	}
	return "for " + left + ", until " + clockText(b.Until) + ", set by " + by
}

func coveringText(c *registry.Covering) string {
	if c == nil {
		return "none that covers this answer"
	}
	text := c.Mode
	if c.Selector != "" {
		text += ", of " + c.Selector
	}
	if c.At != nil {
		text += ", at " + clockText(*c.At)
	}
	if c.Change {
		text += ", for a change in the registry"
	}
	if c.ID != "" {
		text += ", id " + c.ID
	}
	return text
}

func spanText(ms int64) string { return term.Short(time.Duration(ms) * time.Millisecond) }

// clockText returns a local time, with its date unless that is today.
func clockText(t time.Time) string {
	if t = t.Local(); t.Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		return t.Format(time.DateTime)
	}
	return t.Format(time.TimeOnly)
}

func filterLine(f *registry.FilterStep) string {
	line := "filter " + f.Filter + "  " + f.Outcome
	if len(f.Dropped) > 0 {
		line += ", dropped " + strings.Join(f.Dropped, " ")
	}
	if f.Reordered {
		line += ", changed the order"
	}
	if len(f.Reweighted) > 0 {
		line += ", changed the weight or priority of " + strings.Join(f.Reweighted, " ")
	}
	if f.Error != "" {
		line += ": " + f.Error
	}
	return line
}
