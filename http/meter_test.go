package http_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

// costly is a filter that takes seconds for a service of long zones, and minutes
// for one of many.
const costly = `zone+matches+%22(b?)%7B200%7Dc%22`

func longZones(n int) []string { return slices.Repeat([]string{strings.Repeat("b", 1000)}, n) }

func TestJudgingEndsWithTheTimeOfTheRequest(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", longZones(1000)...)
	e.set("small", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Timeout = 50 * time.Millisecond })
	index := get(t, s.Addr(), "/v1/services/web").header["edgecache-index"]
	for _, target := range []string{"/v1/services/web?filter=" + costly, "/v1/services/web?wait=10m&index=" + index + "&filter=" + costly} {
		if r := get(t, s.Addr(), target); r.status != 400 || r.json(t)["parameter"] != "filter" || !strings.Contains(r.body, "longer than 50ms") {
			t.Errorf("%s: %d %s, want 400 that names the filter", target, r.status, r.body)
		}
	}
	r := ask(t, s.Addr(), "POST", "/v1/lookup", `{"services":[{"name":"web"},{"name":"small"}],"filter":"zone matches \"(b?){200}c\""}`, "Content-Type: application/json")
	if !strings.Contains(r.body, `{"status":400,"problem":`) || !strings.Contains(r.body, `{"status":200,"service":`) {
		t.Errorf("batch: %d %s, want 400 for one and 200 for the other", r.status, r.body)
	}
	f := follow(t, s.Addr(), "/v1/watch?service=web&filter="+costly)
	f.expect("reset", "unavailable web", "synced")
	before := lookups(e)
	e.set("web", "c")
	f.expect("upsert web")
	if n := lookups(e) - before; n != 1 {
		t.Errorf("the watch looked %d times for a service that its filter is too costly for, want once after the change", n)
	}
}

func TestJudgingEndsWithTheClient(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", longZones(10_000)...)
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Timeout = time.Hour })
	var clients []*wire
	for range 4 { // all but the first wait for their turn
		w := dial(t, s.Addr())
		w.send(t, "GET /v1/services/web?filter="+costly+" HTTP/1.1\r\nHost: x\r\n\r\n")
		clients = append(clients, w)
	}
	testkit.Until(t, "all are judged", func() bool { return lookups(e) == len(clients) })
	for _, w := range clients {
		w.Close()
	}
	gone(t, "a costly filter", s, 0)
}
