package server_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/plugin/web"
)

func TestARequestHasOneOutcomeAndTheFetchesOfItsHandlerAreApart(t *testing.T) {
	origin := func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/down":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/private":
			w.Header().Set("Cache-Control", "no-store")
		default:
			echoesPath(w, r)
		}
	}
	joins := func(status int, urls ...string) func(guest) *web.Response {
		return func(g guest) *web.Response {
			for _, url := range urls {
				textOf(g.get(url))
			}
			r := text("made")
			r.Status = status
			return r
		}
	}
	shown := func(counts map[string]uint64) string {
		maps.DeleteFunc(counts, func(_ string, n uint64) bool { return n == 0 })
		return strings.Trim(fmt.Sprint(counts)[len("map"):], "[]")
	}
	for name, row := range map[string]struct {
		run                       func(guest) *web.Response
		method                    string
		requests, fetches, passed string
	}{
		"a join":             {run: joins(200, "/a", "/b"), requests: "hit:2 miss:1", fetches: "hit:4 miss:2"},
		"no fetch":           {run: joins(200), requests: "local:3"},
		"its own refusal":    {run: joins(401), requests: "refused:3"},
		"its own error":      {run: joins(500, "/a"), requests: "error:3", fetches: "hit:2 miss:1"},
		"an incomplete join": {run: joins(200, "/a", "/down"), requests: "stale:3", fetches: "error:3 hit:2 miss:1"},
		"a part that passes": {run: joins(200, "/private", "/private"), requests: "pass:3", fetches: "pass:6", passed: "private:3"},
		"a POST that reads":  {run: joins(200, "/a"), method: "POST", requests: "hit:2 miss:1", fetches: "hit:2 miss:1"},
		"a write":            {run: guest.forward, method: "PUT", requests: "write:3", fetches: "write:3"},
		"an exception": {requests: "error:3", fetches: "hit:2 miss:1", run: func(g guest) *web.Response {
			g.get("/a")
			panic(errors.New("no JSON"))
		}},
	} {
		for _, s := range []*script{{run: row.run}, cacheable(row.run)} {
			n := start(t, origin, s.on("api"))
			for range 3 {
				n.ask(cmp.Or(row.method, "GET") + " /page")
			}
			got := n.Stats()
			if shown(got.Requests) != row.requests || shown(got.Fetches) != row.fetches || shown(got.Passed) != row.passed {
				t.Errorf("%s, cacheable: %t: requests %v, fetches %v, passed %v", name, s.cacheable, got.Requests, got.Fetches, got.Passed)
			}
		}
	}
}

func TestTheForecastLearnsOfAGuardsFetchesAndOfTheRequestItself(t *testing.T) {
	asks := &script{run: func(g guest) *web.Response { g.get("/check"); return admit(time.Hour) }}
	for want, handlers := range map[string][]func(*config){
		"check page": {asks.on("api")},
		"check a b":  {asks.on("api"), cacheable(joins).on("api"), func(c *config) { c.handlers[1].Services = []string{"page"} }},
	} {
		n := start(t, echoesPath, handlers...)
		n.expect(200, "GET /page")
		n.expect(200, "GET /page")
		reads := n.ports.Mirror("api", n.config.mirror.Listen).Traffic().Sample("api").Reads
		for _, read := range reads {
			var paths []string
			for _, fetch := range read.Detail().Fetches {
				path, _, _ := strings.Cut(fetch.Name, "#")
				paths = append(paths, path)
			}
			if strings.Join(paths, " ") != want {
				t.Errorf("a %s has the parts %q, want %s", read.Outcome, paths, want)
			}
		}
		if len(reads) != 2 {
			t.Errorf("%d reads", len(reads))
		}
	}
}
