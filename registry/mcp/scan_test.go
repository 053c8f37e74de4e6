package mcp_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// many returns names for more than one page.
func many(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("a.b/server-%04d", i))
	}
	return names
}

// secondPages makes all pages but the first of a scan go to f.
func secondPages(f http.HandlerFunc) mcptest.Fault {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Query().Has("cursor") {
			f(w, r)
			return
		}
		next.ServeHTTP(w, r)
	}
}

func TestNamesAreServedDuringTheFirstScan(t *testing.T) {
	t.Parallel()
	s := start(t, many(150)...)
	s.SetFault(secondPages(func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	source := open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour })
	follow(t, source)
	testkit.Eventually(t, "the first page", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		names, err := source.List(ctx)
		if len(names) == 100 && errors.Is(err, registry.ErrIncomplete) {
			return nil
		}
		return fmt.Errorf("%d names, %v", len(names), err)
	})
	for _, name := range []string{"a.b/server-0001", "a.b/server-0149"} {
		if rec, err := source.Lookup(t.Context(), name, nil); err != nil || rec.Latest() != "1.0.0" {
			t.Errorf("%s: %+v, %v; want its record", name, rec, err)
		}
	}
	if _, err := source.Lookup(t.Context(), "a.b/none", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a name that the registry lacks: %v", err)
	}
	if slices.ContainsFunc(s.Calls(), func(c string) bool { return strings.Contains(c, "server-0001") }) {
		t.Error("the registry was asked for a name that the first page had")
	}
}

// heldScan returns a source whose watch has got as far as the second page of the
// first scan, and a function that lets the registry give that page.
func heldScan(t *testing.T) (source *mcp.Source, f *follower, release func()) {
	s, asked, released := start(t, many(150)...), make(chan struct{}), make(chan struct{})
	arrive := sync.OnceFunc(func() { close(asked) })
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Query().Has("cursor") {
			arrive()
			select {
			case <-released:
			case <-r.Context().Done():
			}
		}
		next.ServeHTTP(w, r)
	})
	source = open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour })
	f = follow(t, source)
	<-asked
	return source, f, func() { close(released) }
}

// A waiting context calls a function when somebody first waits for its end.
type waiting struct {
	context.Context
	then func()
}

func (c waiting) Done() <-chan struct{} {
	c.then()
	return c.Context.Done()
}

func TestAListWaitsForTheFirstScan(t *testing.T) {
	for _, ends := range []bool{false, true} {
		source, f, release := heldScan(t)
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
		defer cancel()
		names, err := source.List(waiting{ctx, sync.OnceFunc(func() {
			if ends {
				f.stop()
			}
			release()
		})})
		if len(names) != 150 || err != nil {
			t.Errorf("the watch ends meanwhile: %v; %d names, %v; want all", ends, len(names), err)
		}
	}
}

func TestOnlyOneListWaitsForALongFirstScan(t *testing.T) {
	source, _, release := heldScan(t)
	short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	for _, ctx := range []context.Context{short, waiting{t.Context(), sync.OnceFunc(release)}} {
		if names, err := source.List(ctx); len(names) != 100 || !errors.Is(err, registry.ErrIncomplete) {
			t.Errorf("%d names, %v; want the first page", len(names), err)
		}
	}
}

func TestAScanGoesOnAfterARestart(t *testing.T) {
	s, dir := start(t, many(250)...), t.TempDir()
	s.SetFault(secondPages(func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	source := open(t, s.URL(), dir, nil)
	if names, err := source.List(t.Context()); len(names) != 100 || !errors.Is(err, registry.ErrIncomplete) {
		t.Fatalf("%d names, %v", len(names), err)
	}
	if err := source.Close(); err != nil {
		t.Fatal(err)
	}
	s.SetFault(nil)
	before := len(s.Calls())
	source = open(t, s.URL(), dir, nil)
	if names, err := source.List(t.Context()); len(names) != 250 || err != nil {
		t.Fatalf("%d names, %v; want all", len(names), err)
	}
	for _, call := range s.Calls()[before:] {
		if !strings.Contains(call, "cursor=") {
			t.Errorf("after the restart the source asks for %s, which it had", call)
		}
	}
}

func TestEachMisbehaviourHasItsOwnError(t *testing.T) {
	page := func(cursor string) string {
		return `{"servers": [{"server": {"name": "a.b/x", "version": "1"}}], "metadata": {"nextCursor": "` + cursor + `"}}`
	}
	for what, row := range map[string]struct {
		answer http.HandlerFunc
		want   string
	}{
		"a circle":   {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, page("again")) }, `the registry leads in a circle: the cursor "again" came twice`},
		"a web page": {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html><body>Log in</body></html>") }, `a list of MCP servers expected: invalid character '<' looking for beginning of value; it is "text/html"`},
		"other JSON": {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"error": "no"}`) }, `a list of MCP servers expected, as in {"servers": […]}`},
		"a huge page": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "52428800")
			fmt.Fprint(w, "{")
		}, "larger than the cap of 32MiB"},
		"a slow page":   {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "deadline exceeded"},
		"too many asks": {func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Retry-After", "7"); w.WriteHeader(429) }, "HTTP status 429"},
		"no registry":   {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(404) }, "no MCP registry at http://127.0.0.1:"},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			s.SetFault(func(w http.ResponseWriter, r *http.Request, _ http.Handler) { row.answer(w, r) })
			source := open(t, s.URL(), "", func(o *mcp.Options) {
				if what == "a slow page" {
					o.PageTimeout = 200 * time.Millisecond
				}
			})
			_, err := source.List(t.Context())
			up, ok := errors.AsType[*registry.UpstreamError](err)
			if !ok || !strings.Contains(err.Error(), row.want) || !errors.Is(err, registry.ErrIncomplete) {
				t.Errorf("%v; want an error of the registry with: %s", err, row.want)
			}
			if what == "too many asks" && up.RetryAfter != 7*time.Second {
				t.Errorf("the pause that the registry asks for is %s", up.RetryAfter)
			}
		})
	}
}

func TestABrokenEntryCostsItselfAlone(t *testing.T) {
	s := start(t)
	s.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		fmt.Fprint(w, `{"servers": [{"server": {"name": "a.b/x", "version": "1"}}, 7, {"server": {"name": "a.b/y"}}, {"server": {"name": "a.b/z", "version": "1"}}]}`)
	})
	source := open(t, s.URL(), "", nil)
	if names, err := source.List(t.Context()); err != nil || !slices.Equal(names, []string{"a.b/x", "a.b/z"}) {
		t.Errorf("%q, %v; want the two that can be read", names, err)
	}
	if n, first := source.LeftOut(); n != 2 {
		t.Errorf("%d are left out, want 2: %v", n, first)
	}
	s.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		fmt.Fprint(w, `{"servers": [{"server": {"name": "a.b/y", "version": "1"}}]}`)
	})
	follow(t, source)
	testkit.Until(t, "the mended entry no longer counts", func() bool {
		n, _ := source.LeftOut()
		return n < 2
	})
}

func TestTheOlderAPIWillDo(t *testing.T) {
	s := start(t, "a.b/x")
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if strings.HasPrefix(r.URL.Path, "/v0.1/") {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		next.ServeHTTP(w, r)
	})
	source := open(t, s.URL()+"/v0.1/", "", nil)
	if rec, err := source.Lookup(t.Context(), "a.b/x", nil); err != nil || rec.Latest() != "1.0.0" {
		t.Errorf("%+v, %v", rec, err)
	}
}

func TestServersThatVanishTogetherAreDoubted(t *testing.T) {
	t.Parallel()
	s, dir := start(t, many(150)...), t.TempDir()
	s.Put(mcptest.Entry{Name: "a.b/stays", Version: "1.0.0"})
	scans := func(o *mcp.Options) { o.Rescan, o.Interval = time.Hour, time.Hour }
	source := open(t, s.URL(), dir, scans)
	if names, err := source.List(t.Context()); len(names) != 151 || err != nil {
		t.Fatalf("%d names, %v", len(names), err)
	}
	if err := source.Close(); err != nil {
		t.Fatal(err)
	}
	for _, name := range many(150) {
		s.Remove(name)
	}
	var begun atomic.Int64
	second := make(chan struct{})
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if !r.URL.Query().Has("updated_since") && begun.Add(1) > 1 {
			select {
			case <-second:
			case <-r.Context().Done():
			}
		}
		next.ServeHTTP(w, r)
	})
	source = open(t, s.URL(), dir, func(o *mcp.Options) { o.Rescan, o.Interval = time.Nanosecond, 300*time.Millisecond })
	f := follow(t, source)
	f.untilSynced(t)
	testkit.Until(t, "the second scan waits", func() bool { return begun.Load() > 1 })
	if f.record("a.b/server-0000") == nil {
		t.Error("a single scan that lacks 150 servers removes them")
	}
	close(second)
	testkit.Eventually(t, "a second scan", func() error {
		if names, err := source.List(t.Context()); len(names) != 1 || f.record("a.b/server-0000") != nil {
			return fmt.Errorf("%d names, %v", len(names), err)
		}
		return nil
	})
}

func TestACopyHasABound(t *testing.T) {
	s := start(t, many(50)...)
	names, err := open(t, s.URL(), "", func(o *mcp.Options) { o.MaxBytes = 5 << 10 }).List(t.Context())
	if len(names) == 0 || len(names) == 50 || err == nil || !strings.Contains(err.Error(), "max_bytes: the registry has more than 5KiB") {
		t.Errorf("%d names, %v", len(names), err)
	}
}
