package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

const (
	maxTopEntries = 5000 // how many entries are read for one frame, so that the node has little work
	mostRead      = 1000 // of a node that has more, so many with the most hits are read instead
	defaultRows   = 15
	asManyAsFit   = -1 // as the number of rows: as many as fit on the terminal
)

func topCommand(g *cli.Globals) *cobra.Command {
	var once bool
	var interval time.Duration
	var rows int
	cmd := &cobra.Command{
		Use:     "top",
		Short:   "Show registries, lookup rates and the busiest entries, live",
		Example: "  edgecache top --interval 2s",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if interval < 100*time.Millisecond {
				return term.Usage(cmd, fmt.Errorf("--interval %s: 100ms or more expected", interval))
			}
			if rows < 0 {
				return term.Usage(cmd, fmt.Errorf("--rows %d: 0 or more expected", rows))
			}
			live := !once && g.Output == "table" && term.IsTerminal(g.Unquoted)
			if live && !cmd.Flags().Changed("rows") {
				rows = asManyAsFit
			}
			return g.Ask(func(c *client.Client) error { return top(g, cmd.Context(), c, once, live, interval, rows) })
		},
	}
	cmd.Flags().BoolVar(&once, "once", false, "print one frame, of the first interval, and exit")
	cmd.Flags().DurationVar(&interval, "interval", time.Second, "time between frames")
	cmd.Flags().IntVar(&rows, "rows", defaultRows, "entries shown; live, as many as fit")
	return cmd
}

func top(g *cli.Globals, ctx context.Context, c *client.Client, once, live bool, interval time.Duration, rows int) error {
	before, err := takeSample(ctx, c)
	if err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(interval):
		}
		now, err := takeSample(ctx, c)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if err := printFrame(g, newFrame(before, now, entriesShown(g, rows)), live); err != nil || once {
			return err
		}
		before = now
	}
}

// entriesShown returns the greatest number of entries in a frame.
func entriesShown(g *cli.Globals, rows int) int {
	if rows != asManyAsFit {
		return rows
	}
	_, height := term.Size(g.Unquoted)
	return cmp.Or(height, defaultRows)
}

// A sample is the node's state at one moment.
type sample struct {
	at         time.Time
	status     registry.NodeStatus
	registries []registry.RegistryStatus
	entries    []registry.EntryRow

	part         string // which entries these are, if the node has more
	unlistedHits uint64 // the most hits that any other entry can have
}

func takeSample(ctx context.Context, c *client.Client) (sample, error) {
	s := sample{at: time.Now()}
	var errs [2]error
	s.status, errs[0] = c.Status(ctx)
	s.registries, errs[1] = c.Registries(ctx)
	if err := errors.Join(errs[:]...); err != nil {
		return s, cmp.Or(errs[0], errs[1]) // if both errors are the same, one is enough
	}
	for row, err := range c.Entries(ctx, client.EntriesQuery{Limit: 1000}) {
		if err != nil {
			return s, err
		}
		if s.entries = append(s.entries, row); len(s.entries) == maxTopEntries {
			s.takeMostRead(ctx, c)
			break
		}
	}
	return s, nil
}

// takeMostRead replaces the first entries by those with the most hits. The first ones stay if the
// node cannot search in time.
func (s *sample) takeMostRead(ctx context.Context, c *client.Client) {
	found, err := c.MostRead(ctx, mostRead)
	if err != nil || !found.Complete {
		s.part, s.unlistedHits = fmt.Sprintf("the first %d entries", maxTopEntries), math.MaxUint64
		return
	}
	s.part, s.entries = fmt.Sprintf("the %d entries with the most hits", mostRead), nil
	for _, e := range found.Entries {
		s.entries = append(s.entries, e.EntryRow)
	}
	if len(s.entries) == mostRead {
		s.unlistedHits = s.entries[mostRead-1].Hits
	}
}

// A topFrame has the changes between two samples. Rates are per second.
type topFrame struct {
	Status     registry.NodeStatus       `json:"status"`
	Rates      lookupRates               `json:"rates"`
	Registries []registry.RegistryStatus `json:"registries"`
	Entries    []topEntry                `json:"entries"`
	Truncated  bool                      `json:"truncated"` // the node has more entries than were read

	part string // which ones were read then
}

type lookupRates struct {
	Hits     float64 `json:"hits"`
	Stale    float64 `json:"stale"`
	Misses   float64 `json:"misses"`
	Negative float64 `json:"negative"`
	Errors   float64 `json:"errors"`
	Passed   float64 `json:"passed"`
}

type topEntry struct {
	registry.EntryRow
	Rate float64 `json:"hits_per_second"`
}

func newFrame(before, now sample, rows int) topFrame {
	seconds := max(now.at.Sub(before.at).Seconds(), 0.001)
	rate := func(a, b uint64) float64 { // a counter that is lower than before has begun at zero again
		if b < a {
			return 0
		}
		return float64(b-a) / seconds
	}
	a, b := allRequests(&before.status), allRequests(&now.status)
	f := topFrame{
		Status: now.status, Registries: now.registries, Entries: []topEntry{}, Truncated: now.part != "", part: now.part,
		Rates: lookupRates{Hits: rate(a["hit"], b["hit"]), Stale: rate(a["stale"], b["stale"]), Misses: rate(a.misses(), b.misses()),
			Negative: rate(a["negative"], b["negative"]), Errors: rate(a["error"], b["error"]), Passed: rate(a["pass"], b["pass"])},
	}
	hits := map[registry.Key]uint64{}
	for _, e := range before.entries {
		hits[registry.Key{Registry: e.Registry, Name: e.Name}] = e.Hits
	}
	for _, e := range now.entries {
		had, listed := hits[registry.Key{Registry: e.Registry, Name: e.Name}]
		if !listed {
			had = before.unlistedHits
		}
		f.Entries = append(f.Entries, topEntry{e, rate(had, e.Hits)})
	}
	slices.SortStableFunc(f.Entries, func(x, y topEntry) int {
		return cmp.Or(cmp.Compare(y.Rate, x.Rate), cmp.Compare(y.Hits, x.Hits))
	})
	f.Entries = f.Entries[:min(rows, len(f.Entries))]
	return f
}

func printFrame(g *cli.Globals, f topFrame, live bool) error {
	if g.Output == "json" {
		return json.NewEncoder(g.Stdout).Encode(f)
	}
	b := &term.Pane{}
	b.Columns, b.Rows = term.Size(g.Unquoted)
	if err := f.write(b); err != nil {
		return err
	}
	if !live {
		_, err := io.WriteString(g.Stdout, b.String()+"\n")
		return err
	}
	// Each line overwrites the old one. If the screen were cleared first, it
	// would flicker.
	text := term.Quote(b.Visible())
	_, err := io.WriteString(g.Unquoted, "\x1b[H"+strings.ReplaceAll(text, "\n", "\x1b[K\n")+"\x1b[J")
	return err
}

func (f *topFrame) write(w io.Writer) error {
	printStatus(w, f.Status)
	fmt.Fprintf(w, "per second: %s hits, %s stale, %s misses, %s negative, %s errors, %s bypassed\n\n", rateText(f.Rates.Hits),
		rateText(f.Rates.Stale), rateText(f.Rates.Misses), rateText(f.Rates.Negative), rateText(f.Rates.Errors), rateText(f.Rates.Passed))
	if err := printRegistries(w, &f.Status, f.Registries); err != nil {
		return err
	}
	t := term.NewTable("NAME", "REGISTRY", "STATE", "TIER", "AGE", "TTL", "BYTES", "HITS", "HITS/S")
	for _, e := range f.Entries {
		t.Row(term.Clip(e.Name, 40), e.Registry, e.State, e.Tier, term.Short(time.Duration(e.AgeMS)*time.Millisecond),
			term.Short(time.Duration(e.TTLMS)*time.Millisecond), term.Bytes(uint64(max(e.Bytes, 0))),
			strconv.FormatUint(e.Hits, 10), rateText(e.Rate))
	}
	fmt.Fprintln(w)
	if err := t.Print(w); err != nil {
		return err
	}
	if f.Truncated {
		fmt.Fprintf(w, "(the busiest of %s)\n", f.part)
	}
	return nil
}

// rateText returns a rate per second as text: 0, 0.4, 12, 3400.
func rateText(r float64) string {
	if r > 0 && r < 10 {
		return strconv.FormatFloat(r, 'f', 1, 64)
	}
	return strconv.FormatFloat(r, 'f', 0, 64)
}
