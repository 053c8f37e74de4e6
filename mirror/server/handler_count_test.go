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

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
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

func TestTheReadOfABindingCountsForItsRegistryAndShowsNoKey(t *testing.T) {
	for name, s := range map[string]*script{
		"no kept result": {run: readsBinding},
		"a kept result":  cacheable(readsBinding),
		"a kept verdict": {run: func(g guest) *web.Response { readsBinding(g); return admit(time.Hour) }},
	} {
		values := registrytest.NewFake("values")
		values.Caps = registry.Capabilities{}
		lasting := registry.NoWishes
		lasting.TTL = time.Hour
		values.PutRecord(&registry.Record{Key: registry.Key{Name: "s:secret"}, Document: []byte("ann"), Wishes: lasting})
		n := start(t, echoesPath, s.on("api"), bindsTo(values, registry.KindValue, "values/s:*"), func(c *config) { c.registries[0].Overrides.StaleIfError = new(24 * time.Hour) })
		ledger := n.ports.Mirror("api", n.config.mirror.Listen).Traffic()
		ledger.Add("values")
		for _, key := range []string{"secret", "secret", "secret", "absent", "absent"} {
			n.expect(200, "GET /", "X-Key: "+key)
		}
		values.SetError(errors.New("down"))
		n.invalidateName(registry.ModeVerify, "values", "s:secret")
		n.expect(200, "GET /", "X-Key: secret")
		n.ask("GET /", "X-Key: new-secret") // the read fails, so a guard does not admit
		if got := ledger.Counts("values"); got != (traffic.Counts{traffic.Miss: 1, traffic.Hit: 2, traffic.Negative: 2, traffic.Stale: 1, traffic.Error: 1}) {
			t.Errorf("%s: %v", name, got.ByName())
		}
		forecast := n.cache.Coverage(t.Context(), ledger.Sample, func(string) *mirror.Options { return nil })[1]
		shown := fmt.Sprintf("%+v %+v", forecast, ledger.Busiest([]string{"values"}, 10))
		if forecast.Requests != 7 || strings.Contains(shown, "secret") || !strings.Contains(shown, "Example:s:***") {
			t.Errorf("%s: %s", name, shown)
		}
	}
}
