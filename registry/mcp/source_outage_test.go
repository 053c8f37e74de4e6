package mcp_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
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
	o.TTL, o.Verify = 10*time.Millisecond, testkit.Patience
	return nodeWith(t, o, source)
}

func nodeWith(t *testing.T, o cache.Options, source *mcp.Source) *cache.Cache {
	t.Helper()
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
	return c.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: -1, Timeout: testkit.Patience, Select: registry.DefaultSelect})
}

// The node would only read its own copy again, which is older than the TTL.
func TestAnAnswerThatAnInvalidationHasNotChangedStaysFresh(t *testing.T) {
	t.Parallel()
	s := start(t, "a.b/same")
	c := node(t, open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour }))
	watched := func() (registry.Answer, bool) {
		a, err := look(t, c, "a.b/same")
		return a, err == nil && !a.Stale && a.TTL > time.Hour
	}
	testkit.Until(t, "the watch keeps the entry fresh", func() bool { _, ok := watched(); return ok })
	if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}); err != nil {
		t.Fatal(err)
	}
	if a, ok := watched(); !ok {
		t.Errorf("stale %t, ttl %s; want that of the watch", a.Stale, a.TTL)
	}
}

func TestANodeServesTheWholeCopyDuringAnOutage(t *testing.T) {
	t.Parallel()
	s, dir := start(t, many(150)...), t.TempDir()
	source := open(t, s.URL(), dir, nil)
	if names, err := source.List(t.Context()); len(names) != 150 || err != nil {
		t.Fatal(len(names), err)
	}
	if err := source.Close(); err != nil {
		t.Fatal(err)
	}
	s.Stop()
	// A copy is fresh only if a round takes less than the interval.
	c := node(t, open(t, s.URL(), dir, func(o *mcp.Options) { o.Interval = time.Second }))
	for range 2 {
		a, err := look(t, c, "a.b/server-0140") // nobody has asked this node for it before
		if err != nil || !a.Stale || a.Age <= 0 {
			t.Errorf("stale %t, age %s, %v; want the record with its age", a.Stale, a.Age, err)
		}
	}
	report, err := c.Refresh(t.Context(), []registry.Selector{{All: true}})
	if failed := slices.DeleteFunc(report.Services, func(i registry.ReportItem) bool { return i.Result != "failed" }); err != nil || len(failed) != 150 {
		t.Errorf("a refresh of all during the outage: %d failed, %v; want all", len(failed), err)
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
	if _, degraded := c.Ready(); !strings.Contains(fmt.Sprint(degraded), "registry mcp") {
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
		_, degraded := c.Ready()
		return fmt.Errorf("stale %t, age %s, %v; the node reports %q", a.Stale, a.Age, err, degraded)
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
	t.Parallel()
	s := start(t, "a.b/x")
	source := open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour })
	follow(t, source).untilSynced(t)
	s.Put(mcptest.Entry{Name: "a.b/y", Version: "1.0.0"})
	if names, err := source.List(registry.ReadThrough(t.Context())); len(names) != 2 || err != nil {
		t.Errorf("%q, %v; want the new one, too", names, err)
	}
}

func TestAParentIsAskedForANameThatItsPartialListLacks(t *testing.T) {
	s := start(t, many(1)...)
	parent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.Contains(r.URL.Path, "a.b/failing"):
			w.WriteHeader(http.StatusBadGateway)
			return
		case strings.HasSuffix(r.URL.Path, "/servers"):
			w.Header().Set("Cache-Status", "edgecache; hit; ttl=0; detail=partial")
		}
		s.ServeHTTP(w, r)
	}))
	t.Cleanup(parent.Close)
	source := open(t, parent.URL, "", nil)
	if _, err := source.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := node(t, source)
	for name, want := range map[string]error{"a.b/failing": registry.ErrRegistryFailed, "a.b/none": registry.ErrNotFound} {
		if _, err := look(t, c, name); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
	}
}

func TestARefreshInAnOutageFailsAlthoughTheCopyAnswers(t *testing.T) {
	t.Parallel()
	s := start(t, "a.b/held")
	c := node(t, open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour }))
	testkit.Until(t, "the watch keeps the entry fresh", func() bool {
		a, err := look(t, c, "a.b/held")
		return err == nil && a.TTL > time.Hour
	})
	s.Stop()
	for _, name := range []string{"a.b/held", "a.b/absent"} {
		report, err := c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Registry: "mcp", Name: name}}})
		if err != nil || len(report.Services) != 1 || report.Services[0].Result != "failed" || report.Services[0].Error == "" {
			t.Errorf("%s: %+v, %v; want a failure with its reason", name, report.Services, err)
		}
	}
	if _, err := look(t, c, "a.b/held"); err != nil {
		t.Errorf("after the refresh: %v", err)
	}
}
