package mcp_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// listAll lists the names until the list is whole.
func listAll(t *testing.T, source *mcp.Source, want int) {
	t.Helper()
	testkit.Eventually(t, "a whole list", func() error {
		if names, err := source.List(t.Context()); err != nil || len(names) != want {
			return fmt.Errorf("%d names, %v", len(names), err)
		}
		return nil
	})
}

// refuseCursors makes the registry refuse each request for a page after the
// first, as if it had forgotten its cursors.
func refuseCursors(s *mcptest.Server) {
	s.SetFault(secondPages(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }))
}

func TestAForgottenCursorDoesNotEndTheQuestionsForChanges(t *testing.T) {
	t.Parallel()
	s := start(t, many(150)...)
	source := open(t, s.URL(), "", nil)
	listAll(t, source, 150)
	refuseCursors(s)
	if _, err := source.List(t.Context()); err == nil {
		t.Error("half of the changes count as all")
	}
	s.SetFault(nil)
	before := len(s.Calls())
	listAll(t, source, 150)
	for _, call := range s.Calls()[before:] {
		if !strings.Contains(call, "updated_since=") {
			t.Errorf("the source no longer asks for changes, but for %s", call)
		}
	}
}

func TestAForgottenCursorDoesNotHideDeletedServers(t *testing.T) {
	t.Parallel()
	s := start(t, many(150)...)
	refuseCursors(s)
	source := open(t, s.URL(), "", nil)
	if _, err := source.List(t.Context()); !errors.Is(err, registry.ErrIncomplete) {
		t.Fatal(err)
	}
	s.SetFault(nil)
	before := len(s.Calls())
	listAll(t, source, 150)
	for _, call := range s.Calls()[before:] {
		if !strings.Contains(call, "include_deleted=true") {
			t.Errorf("the new scan leaves out deleted servers: %s", call)
		}
	}
}

func TestAServerWhoseEntriesCannotBeReadIsNotMissing(t *testing.T) {
	s := start(t)
	s.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		fmt.Fprint(w, `{"servers": [{"server": {"name": "a.b/x"}}]}`)
	})
	_, err := open(t, s.URL(), "", nil).Lookup(t.Context(), "a.b/x", nil)
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || !up.NameOnly || !strings.Contains(err.Error(), "server.version: a text expected") {
		t.Errorf("%v; want an error of this name that says what is wrong", err)
	}
}

func TestAScanEndsAlthoughTheRegistryFailsForOneServer(t *testing.T) {
	t.Parallel()
	s := start(t, "a.b/broken", "a.b/good")
	source := open(t, s.URL(), "", func(o *mcp.Options) { o.Rescan = time.Nanosecond })
	f := follow(t, source)
	f.untilSynced(t)
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/versions") {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		next.ServeHTTP(w, r)
	})
	s.Remove("a.b/broken")
	testkit.Eventually(t, "another scan confirms that the server is gone", func() error {
		if f.record("a.b/broken") != nil {
			return errors.New("it is still there")
		}
		return nil
	})
}

func TestARegistryMayGoBackToAnOlderState(t *testing.T) {
	t.Parallel()
	s := start(t)
	serve := func(updated, title string) {
		s.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			fmt.Fprintf(w, `{"servers": [{"server": {"name": "a.b/x", "version": "1", "title": %q}, "_meta": {"io.modelcontextprotocol.registry/official": {"updatedAt": %q}}}]}`, title, updated)
		})
	}
	source := open(t, s.URL(), "", nil)
	for _, state := range [][2]string{{"2026-01-02T00:00:00Z", "new"}, {"2026-01-01T00:00:00Z", "old"}} {
		serve(state[0], state[1])
		listAll(t, source, 1)
		rec, _, err := aged(source, "a.b/x")
		if err != nil || !slices.Contains(rec.Metadata, registry.Pair{Key: "title", Value: state[1]}) {
			t.Errorf("%+v, %v; want the %s title", rec, err, state[1])
		}
	}
}

func TestAllWatchesHearWhichVersionIsTheLatest(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.SetFault(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		list := !strings.HasSuffix(r.URL.Path, "/versions") // the list still has the old version as it was
		fmt.Fprint(w, `{"servers": [`)
		for i, latest := range []bool{list, true} {
			fmt.Fprintf(w, `%.*s{"server": {"name": "a.b/x", "version": "%d"}, "_meta": {"io.modelcontextprotocol.registry/official": {"updatedAt": %q, "isLatest":%t}}}`,
				i, ",", i+1, time.Now().Format(time.RFC3339), latest)
		}
		fmt.Fprint(w, "]}")
	})
	source := open(t, s.URL(), "", func(o *mcp.Options) { o.Interval = time.Hour })
	var followers []*follower
	for range 5 {
		followers = append(followers, follow(t, source))
	}
	for _, f := range followers {
		seen(t, f, "a.b/x", "2  latest, 1 ")
	}
}
