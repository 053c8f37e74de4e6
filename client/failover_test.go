package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func clientOf(t *testing.T, nodes ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{Address: strings.Join(nodes, ", "), Timeout: testkit.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// counting starts a server, and returns its URL and the number of its requests.
func counting(t *testing.T, handler http.HandlerFunc) (string, *atomic.Int32) {
	asked := new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		handler(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL, asked
}

func refusing(status int, kind string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type": %q}`, client.ProblemPrefix+kind)
	}
}

func hangingUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

// agreeing answers with something that passes for a service, a list and a confirmation.
func agreeing(w http.ResponseWriter, _ *http.Request) {
	io.WriteString(w, `{"name": "web", "id": "1"}`)
}

func TestWhichCallsGoOnToTheNextNode(t *testing.T) {
	calls := map[string]func(*client.Client) error{
		"lookup": func(c *client.Client) error { _, err := c.Lookup(t.Context(), "web", client.Query{}); return err },
		"list":   func(c *client.Client) error { _, err := c.ListPage(t.Context(), client.ListQuery{}); return err },
		"set": func(c *client.Client) error {
			_, err := c.Set(t.Context(), "k", nil, client.WriteOptions{})
			return err
		},
		"status": func(c *client.Client) error { _, err := c.Status(t.Context()); return err },
	}
	for name, row := range map[string]struct {
		first  http.HandlerFunc // nil: nobody listens
		goesOn string
	}{
		"no connection":         {nil, "lookup list set status"},
		"no answer":             {hangingUp, "lookup list"},
		"a proxy's failure":     {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }, "lookup list"},
		"another program":       {func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>") }, "lookup list"},
		"a write that failed":   {refusing(http.StatusBadGateway, "write-failed"), "lookup list set"},
		"a write that may work": {refusing(http.StatusGatewayTimeout, "write-unknown"), "lookup list"},
		"a denial":              {refusing(http.StatusForbidden, "denied"), ""},
	} {
		for what, call := range calls {
			first := "127.0.0.1:1"
			if row.first != nil {
				first, _ = counting(t, row.first)
			}
			second, asked := counting(t, agreeing)
			c, want := clientOf(t, first, second), strings.Contains(row.goesOn, what)
			if err := call(c); (err == nil) != want || (asked.Load() == 1) != want || want && c.Address() != second {
				t.Errorf("%s, %s: %v, with %d requests to the second node, and %s in use", name, what, err, asked.Load(), c.Address())
			}
		}
	}
}

func TestAnAbsenceIsAnAnswerAndAnOutageNamesAllNodes(t *testing.T) {
	absent, _ := counting(t, refusing(http.StatusNotFound, "not-found"))
	other, asked := counting(t, agreeing)
	if _, err := clientOf(t, absent, other).Lookup(t.Context(), "web", client.Query{}); !errors.Is(err, client.ErrNotFound) || asked.Load() != 0 {
		t.Errorf("%v, with %d requests to the other node", err, asked.Load())
	}
	down, _ := counting(t, refusing(http.StatusBadGateway, "upstream"))
	_, err := clientOf(t, "127.0.0.1:1", down).Lookup(t.Context(), "web", client.Query{})
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusBadGateway || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Errorf("got %v, want the errors of both nodes", err)
	}
}

// delays is a transport whose hosts answer after some time. The others refuse connections.
type delays map[string]time.Duration

func (d delays) RoundTrip(r *http.Request) (*http.Response, error) {
	delay, ok := d[r.URL.Host]
	if !ok {
		return nil, errors.New("connection refused")
	}
	select {
	case <-time.After(delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	if r.URL.Path == "/v1/watch" {
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, reset)
	} else {
		agreeing(w, r)
	}
	return w.Result(), nil
}

func TestASilentNodeIsLeftAndASlowOneIsAwaited(t *testing.T) {
	for _, row := range []struct {
		nodes delays
		limit time.Duration
	}{
		{delays{"a": time.Hour, "b": 0}, 5 * time.Second},
		{delays{"a": 4 * time.Second}, 9 * time.Second},
		{delays{"a": time.Hour, "b": 0}, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			within := func() (context.Context, *client.Client) {
				ctx, cancel := context.WithTimeout(t.Context(), row.limit)
				t.Cleanup(cancel)
				c := clientOf(t, "a", "b")
				c.SendThrough(row.nodes)
				return ctx, c
			}
			ctx, c := within()
			if _, err := c.Lookup(ctx, "web", client.Query{}); err != nil {
				t.Errorf("%v: lookup: %v", row, err)
			}
			ctx, c = within()
			for _, err := range c.Watch(ctx, client.WatchQuery{}) {
				if err != nil {
					t.Errorf("%v: watch: %v", row, err)
				}
				break
			}
		})
	}
}

func TestAWatchLosesNoChangeWithItsNode(t *testing.T) {
	users := registrytest.NewFake("users")
	putUser(users, "ann", 1)
	putUser(users, "bob", 1)
	first, second := startNode(t, "127.0.0.1:0", users, nil), startNode(t, "127.0.0.1:0", users, nil)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	known, resets := map[string]bool{}, 0
	for event, err := range clientOf(t, first.addr, second.addr).Watch(ctx, client.WatchQuery{Services: []string{"ann", "bob", "cy"}}) {
		if err != nil {
			t.Fatalf("after %d lists, with %v: %v", resets, known, err)
		}
		switch event.Kind {
		case client.Reset:
			known, resets = map[string]bool{}, resets+1
		case client.Upsert, client.Delete:
			known[event.Name] = event.Kind == client.Upsert
		case client.Synced:
			if resets == 1 {
				first.stop()
				users.Remove("bob")
				putUser(users, "cy", 1)
			}
		}
		if resets == 2 && known["ann"] && !known["bob"] && known["cy"] {
			return
		}
	}
}

func TestAWatchEndsOnlyIfAllNodesRefuse(t *testing.T) {
	refuses, _ := counting(t, refusing(http.StatusUnauthorized, "unauthorized"))
	works := stream(t, make(chan *http.Request, 1), reset).Address()
	if got := kinds(collect(t, clientOf(t, refuses, works), client.WatchQuery{}, 1)); got != "reset" {
		t.Errorf("got %s, want the events of the second node", got)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	for _, err := range clientOf(t, refuses, refuses).Watch(ctx, client.WatchQuery{}) {
		if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusUnauthorized {
			t.Errorf("got %v, want the refusal", err)
		}
	}
}

func TestANodeWithoutASchemeIsNotLessSecureThanTheOthers(t *testing.T) {
	if got := clientOf(t, "a:7400", "https://b:7400").Address(); got != "https://a:7400" {
		t.Errorf("got %s", got)
	}
}
