package adapter_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// downFor answers polls with a script. It answers the first lookups, as many as
// given, with 503.
func downFor(lookups int, s *pollScript) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/s/") && lookups > 0 {
			lookups--
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		s.ServeHTTP(w, r)
	}
}

func TestNamesThatChangedAreLookedUpAgain(t *testing.T) {
	t.Parallel()
	s := &pollScript{answers: []string{
		up("web", "a") + "C 1\n",
		"I flaky\nI absent\nI second\nC 2\n", // the first lookup gets no answer, so the others are not made in this poll
		up("web", "b") + "C 3\n",
	}}
	server := httptest.NewServer(downFor(1, s))
	defer server.Close()
	a := openEcho(t, echoOptions(server.URL), plugins.HostOptions{})
	var events []string
	err := a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) { events = append(events, told(e)) })
	want := []string{"upsert web a", "synced", "alive", "upsert flaky looked", "delete absent true", "upsert second looked", "upsert web b", "alive"}
	if err == nil || !slices.Equal(events, want) || !slices.Equal(s.lookups, []string{"flaky", "absent", "second"}) {
		t.Errorf("%q, lookups %q, %v; want %q", events, s.lookups, err, want)
	}
}

func TestAListWithoutANameThatIsNotAnsweredIsNone(t *testing.T) {
	t.Parallel()
	s := &pollScript{answers: []string{up("web", "a") + "I flaky\nC 1\n"}}
	server := httptest.NewServer(downFor(1, s))
	defer server.Close()
	a := openEcho(t, echoOptions(server.URL), plugins.HostOptions{})
	var events []string
	err := a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) { events = append(events, told(e)) })
	if err == nil || !strings.Contains(err.Error(), "flaky: ") || slices.Contains(events, "synced") {
		t.Errorf("%q, %v", events, err)
	}
}

func TestAConfigurationThatDoesNotPoll(t *testing.T) {
	t.Parallel()
	s := &pollScript{answers: []string{"X code:8\n", "X code:8\n"}}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		s.handler().ServeHTTP(w, r)
		time.AfterFunc(500*time.Millisecond, cancel) // time for five polls, if the watch did poll
	})), plugins.HostOptions{})
	err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) { t.Error(told(e)) })
	if !errors.Is(err, context.Canceled) || len(s.cursors) != 1 {
		t.Errorf("%v after %d polls, want one", err, len(s.cursors))
	}
}

func (s *pollScript) handler() http.Handler { return http.HandlerFunc(s.ServeHTTP) }
