package http_test

import (
	"bufio"
	"io"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// answered returns how many requests of a class were answered with a status of 2xx.
func answered(s *http.Server, class string) (n uint64) {
	for _, r := range s.Stats().Requests {
		if r.Route == class && r.Status == 2 {
			n += r.Count
		}
	}
	return n
}

func blocking(t *testing.T, s *http.Server, wait string, lines ...string) string {
	t.Helper()
	index := get(t, s.Addr(), "/v1/services/web").header["edgecache-index"]
	return "GET /v1/services/web?wait=" + wait + "&index=" + index + " HTTP/1.1\r\nHost: x\r\n" + strings.Join(append(lines, "\r\n"), "\r\n")
}

func TestClientsWithTheSameRequestWaitTogether(t *testing.T) {
	t.Parallel()
	const clients = 50
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	waiting, next := blocking(t, s, "1m"), "GET /v1/services/other HTTP/1.1\r\nHost: x\r\n\r\n"
	var all []*wire
	for i := range clients {
		w := dial(t, s.Addr())
		w.send(t, waiting+strings.Repeat(next, i%3)) // some send further requests at once
		all = append(all, w)
	}
	apart := dial(t, s.Addr())
	apart.send(t, blocking(t, s, "1m", "User-Agent: another"))
	testkit.Until(t, "all wait", func() bool { return s.Stats().Waiters == clients+1 && e.subscriptions() == 2 })
	before, count := lookups(e), answered(s, "lookup")
	e.set("web", "b")
	for i, w := range append(all, apart) {
		if r, err := w.read(); err != nil || r.status != 200 || !strings.Contains(r.body, `"zone":"b"`) {
			t.Fatalf("client %d: %d %s %v, want the change", i, r.status, r.body, err)
		}
	}
	if n := answered(s, "lookup") - count; n != clients+1 {
		t.Errorf("%d answers are counted, want %d", n, clients+1)
	}
	for i, w := range all {
		if i%3 == 0 {
			w.send(t, next)
		}
		for range max(1, i%3) {
			before++ // each further request is a lookup
			if r, err := w.read(); err != nil || r.status != 404 {
				t.Fatalf("client %d: %d %v after the change, want 404", i, r.status, err)
			}
		}
	}
	// A client counts as waiting a moment before it has joined the others.
	if n := lookups(e) - before; n > clients/4 {
		t.Errorf("%d lookups for two questions", n)
	}
	testkit.Until(t, "nobody waits any more", func() bool { return s.Stats().Waiters == 0 })
}

// The time for a request begins with its first byte, also after a wait.
func TestAClientMayPauseAfterItHasWaited(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Limits.Read = 50 * time.Millisecond })
	w := dial(t, s.Addr())
	w.send(t, blocking(t, s, "1m"))
	testkit.Until(t, "it waits", func() bool { return s.Stats().Waiters == 1 })
	e.set("web", "b")
	if r, err := w.read(); err != nil || r.status != 200 {
		t.Fatal(r, err)
	}
	if r := ask(t, s.Addr(), "GET", strings.Fields(blocking(t, s, "200ms"))[1], ""); r.status != 200 { // while the first one pauses
		t.Fatal(r)
	}
	w.send(t, "GET /v1/services/web HTTP/1.1\r\nHost: x\r\n\r\n")
	if r, err := w.read(); err != nil || r.status != 200 {
		t.Errorf("after a pause: %d %v, want 200", r.status, err)
	}
}

func TestAClientThatClosesItsOwnSideGetsAnAnswer(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	for target, want := range map[string]string{
		strings.Fields(blocking(t, s, "1m"))[1]: `"zone":"a"`,
		"/v1/watch?service=web":                 "event: synced",
	} {
		w := dial(t, s.Addr())
		w.send(t, "GET "+target+" HTTP/1.1\r\nHost: x\r\n\r\n")
		testkit.Until(t, "it waits", func() bool { return s.Stats().Waiters == 1 })
		// A stream counts as waiting from its start, and ends with its client's side wherever it is.
		for seen := []byte{}; strings.Contains(target, "watch") && !strings.Contains(string(seen), want); {
			var err error
			if seen, err = w.r.Peek(len(seen) + 1); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(w.r); err != nil || !strings.HasPrefix(string(text), "HTTP/1.1 200") || !strings.Contains(string(text), want) {
			t.Errorf("%s: %q %v, want the present state", target, text, err)
		}
		gone(t, target, s, 0)
	}
}

// A request that has waited in vain is looked up once more, but counts once.
func TestAWaitThatEndsCountsOnce(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Limits.RequestsPerSecond = 4 })
	request := blocking(t, s, "10ms")
	w := dial(t, s.Addr())
	for i := range 3 {
		w.send(t, request)
		if r, err := w.read(); err != nil || r.status != 200 {
			t.Fatalf("request %d: %d %v, want 200", i, r.status, err)
		}
	}
	if n := answered(s, "lookup"); n != 4 {
		t.Errorf("%d answers are counted, want 4", n)
	}
	testkit.Until(t, "nobody asks any more", func() bool { return e.subscriptions() == 0 })
}

// Two clients may get different answers to the same request if a filter looks at their
// addresses. The filter may also be added while they wait.
func TestPersonalAnswersAreNotShared(t *testing.T) {
	t.Parallel()
	var filters atomic.Pointer[[]registry.NamedFilter]
	filters.Store(new([]registry.NamedFilter))
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(_ *http.Options, d *http.Deps) {
		d.Answerer.Filters = func() []registry.NamedFilter { return *filters.Load() }
	})
	own := func(attrs registry.Attrs, _ *registry.Record, sel *registry.Selection) error {
		ip := attrs.ClientIP().As4()
		sel.All, sel.Picks = false, []int32{int32(ip[3])}
		return nil
	}
	for range 2 { // the filter is added during the first round
		e.set("web", "0", "1", "2", "3")
		request := blocking(t, s, "1m")
		var all []*wire
		for last := byte(1); last <= 3; last++ {
			from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, last)}}
			c, err := from.Dial("tcp", s.Addr())
			if err != nil {
				t.Skipf("this system has only one address for itself: %v", err)
			}
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(testkit.Patience))
			w := &wire{c, bufio.NewReader(c)}
			w.send(t, request)
			all = append(all, w)
		}
		testkit.Until(t, "all wait", func() bool { return s.Stats().Waiters == 3 })
		filters.Store(&[]registry.NamedFilter{{Name: "own", Filter: registry.FilterFunc(own), Private: true}})
		e.set("web", "0", "1", "2", "3", "4")
		for i, w := range all {
			want := `"instances":[{"id":"web-` + strconv.Itoa(i+1) + `"`
			if r, err := w.read(); err != nil || !strings.Contains(r.body, want) || strings.Count(r.body, `"id"`) != 1 {
				t.Errorf("client %d: %s %v, want %s alone", i+1, r.body, err, want)
			}
		}
	}
}
