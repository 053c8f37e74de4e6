package mcp_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// node returns a cache without a disk, in front of a source.
func node(t *testing.T, source *mcp.Source) *cache.Cache {
	t.Helper()
	o := cache.Defaults()
	o.TTL, o.Verify = 10*time.Millisecond, time.Second
	o.Registries = []cache.Registry{{Name: "mcp", Kind: registry.KindMCP, Source: source, Watch: true}}
	c, err := cache.New(o)
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func look(t *testing.T, c *cache.Cache, name string) (registry.Answer, error) {
	return c.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: -1, Timeout: 5 * time.Second, Select: registry.DefaultSelect})
}

func TestANodeServesTheWholeCopyDuringAnOutage(t *testing.T) {
	s, dir := start(t, many(150)...), t.TempDir()
	source := open(t, s.URL(), dir, nil)
	if names, err := source.List(t.Context()); len(names) != 150 || err != nil {
		t.Fatal(len(names), err)
	}
	if err := source.Close(); err != nil {
		t.Fatal(err)
	}
	s.Stop()
	c := node(t, open(t, s.URL(), dir, nil))
	for range 2 {
		a, err := look(t, c, "a.b/server-0140") // nobody has asked this node for it before
		if err != nil || !a.Stale || a.Age <= 0 {
			t.Errorf("stale %t, age %s, %v; want the record with its age", a.Stale, a.Age, err)
		}
	}
	report, err := c.Refresh(t.Context(), []registry.Selector{{All: true}})
	if failed := slices.DeleteFunc(report.Services, func(i registry.ReportItem) bool { return i.Result != "failed" }); err != nil || len(failed) > 0 {
		t.Errorf("a refresh of all during the outage: %+v, %v", failed, err)
	}
	if a, err := look(t, c, "a.b/server-0141"); err != nil || !a.Stale {
		t.Errorf("after the refresh: stale %t, %v; want the record with its age", a.Stale, err)
	}
	if _, err := look(t, c, "a.b/none"); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a name that the whole copy lacks: %v", err)
	}
	page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 1000})
	if err != nil || len(page.Rows) != 150 || !page.Complete || !page.Stale || page.Age <= 0 {
		t.Errorf("%d names, complete %t, stale %t, age %s, %v", len(page.Rows), page.Complete, page.Stale, page.Age, err)
	}
	if _, degraded := c.Ready(); !strings.Contains(fmt.Sprint(degraded), "registry mcp: ") {
		t.Errorf("the node reports %q, want the outage", degraded)
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	s.Put(mcptest.Entry{Name: "a.b/server-0140", Version: "2.0.0"})
	testkit.Eventually(t, "the registry is back", func() error {
		a, err := look(t, c, "a.b/server-0140")
		if err == nil && !a.Stale && a.Record.Latest() == "2.0.0" {
			return nil
		}
		return fmt.Errorf("stale %t, %v", a.Stale, err)
	})
}

func TestWithoutSomebodyWhoSeesTheAgeAnOutageIsAnError(t *testing.T) {
	s := start(t, "a.b/x")
	source := open(t, s.URL(), "", nil)
	if _, err := source.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Stop()
	if _, err := source.Lookup(t.Context(), "a.b/x", nil); !strings.Contains(fmt.Sprint(err), "refused") {
		t.Errorf("%v; want the reason of the outage", err)
	}
	if rec, age, err := aged(source, "a.b/x"); err != nil || rec.Latest() != "1.0.0" || age <= 0 {
		t.Errorf("%v, %s, %v; want the record with its age", rec, age, err)
	}
}

func TestOneQuestionServesManyLookupsThatNeedTheLatestState(t *testing.T) {
	s := start(t, many(50)...)
	source := open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour })
	if _, err := source.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.Put(mcptest.Entry{Name: "a.b/server-0007", Version: "1.0.1", Status: "deprecated"})
	ctx := registry.ReadThroughSince(t.Context(), time.Now())
	before := len(s.Calls())
	if rec, err := source.Lookup(ctx, "a.b/server-0007", nil); err != nil || rec.Latest() != "1.0.1" {
		t.Fatalf("%+v, %v; want what the registry has by now", rec, err)
	}
	for _, name := range many(50) {
		if _, err := source.Lookup(ctx, name, nil); err != nil {
			t.Fatal(err)
		}
	}
	if names, err := source.List(ctx); len(names) != 50 || err != nil {
		t.Errorf("%d names, %v", len(names), err)
	}
	if calls := s.Calls()[before:]; len(calls) != 1 || !strings.Contains(calls[0], "updated_since") {
		t.Errorf("%d questions for 50 servers: %q", len(calls), calls)
	}
}

func TestAListIsAsNewAsItsCallerNeedsIt(t *testing.T) {
	s := start(t, "a.b/x")
	source := open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour })
	follow(t, source).untilSynced(t)
	s.Put(mcptest.Entry{Name: "a.b/y", Version: "1.0.0"})
	if names, err := source.List(registry.ReadThrough(t.Context())); len(names) != 2 || err != nil {
		t.Errorf("%q, %v; want the new one, too", names, err)
	}
}
