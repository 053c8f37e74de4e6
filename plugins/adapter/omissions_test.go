package adapter_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// roundsOf watches until a poll fails. It returns the events, with the count of omissions after each round.
func roundsOf(t *testing.T, a *adapter.Adapter) (events []string, err error) {
	err = a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) {
		text, _, _ := strings.Cut(told(e), ":")
		if n, _ := a.LeftOut(); e.Name == "" {
			text = fmt.Sprint(text, " ", n)
		}
		events = append(events, text)
	})
	return events, err
}

func TestUnusableAndRepeatedNamesCountUntilTheyAreMended(t *testing.T) {
	t.Parallel()
	s := &pollScript{answers: []string{
		up("web", "a") + up("a\tb", "x") + up("\xff", "x") + up(strings.Repeat("n", 513), "x") + "I \n" + up("web", "b"),
		up("a\tb", "y"),
		"D a\tb\n",
		up("web", "c") + up("web", "d"),
		up("..", "x") + "A\n" + up("web", "e"),
	}}
	events, err := roundsOf(t, openEcho(t, echoOptions(serve(t, s.ServeHTTP)), plugins.HostOptions{}))
	want := []string{"upsert web a", "upsert web b", "synced 5", "alive 5", "alive 4", "upsert web c", "upsert web d", "alive 3", "upsert web e", "synced 0"}
	if !slices.Equal(events, want) {
		t.Errorf("%q, %v; want %q", events, err, want)
	}
}

func TestAListLeavesOutUnusableNames(t *testing.T) {
	t.Parallel()
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "web\n\na\x1bb\n\xff\ndb\n")
	})), plugins.HostOptions{})
	names, err := a.List(t.Context())
	if n, first := a.LeftOut(); !slices.Equal(names, []string{"web", "db"}) || n != 3 {
		t.Errorf("%q, %v; %d left out: %v", names, err, n, first)
	}
}

func TestJSONOverHTTPGoesOnBesideBadItems(t *testing.T) {
	t.Parallel()
	const web = `{"name":"web","instances":[{"id":"a","address":"10.0.0.1"}]}`
	s := &pollScript{answers: []string{`[null,{"name":null},{"name":"db","instances":7},` + web + `]`, `[` + web + `]`, `[{"title":"web"}]`}}
	url := serve(t, s.ServeHTTP)
	o := builtin("json-over-http", map[string]any{"url": url, "list": "{url}/all", "instances": "/instances", "poll_ms": 1000})
	o.Allow, o.Poll = registry.Strings{url}, echoOptions(url).Poll
	events, err := roundsOf(t, openEcho(t, o, plugins.HostOptions{}))
	want := []string{"unreadable db", "upsert web a", "synced 2", "delete db true", "alive 0"}
	if !slices.Equal(events, want) || !strings.Contains(err.Error(), "a name expected") {
		t.Errorf("%q, %v; want %q", events, err, want)
	}
}

func TestATrialTellsTheAuthorWhatANodeLeavesOut(t *testing.T) {
	t.Parallel()
	s := &pollScript{answers: []string{"web\n\n", up("web", "a") + "I \n"}}
	o := echoOptions(serve(t, s.ServeHTTP))
	m, err := guest.Load(o.Plugin, "", "")
	if err != nil {
		t.Fatal(err)
	}
	cases := []adapter.Case{{Name: "list", List: new([]string)}, {Name: "poll", Poll: new("")}}
	f, err := adapter.Record(t.Context(), m, o, cases, lineLog(&strings.Builder{}))
	if err != nil {
		t.Fatal(err)
	}
	for i := range cases {
		if c := f.Cases[i]; !strings.Contains(c.Error, "name is empty") {
			t.Errorf("%s: the error is %q", c.Name, c.Error)
		}
	}
}
