package cache_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// forecastOf returns the coverage of the last registry, had it failed just before a burst of equal reads.
func forecastOf(t *testing.T, c *cache.Cache, r traffic.Request) registry.Coverage {
	r.Outcome = traffic.Hit
	sample := traffic.Sample{Began: time.Now(), Reads: []traffic.Read{{Request: r, Weight: 100, At: time.Now()}, {Request: r, Weight: 100, At: time.Now()}}}
	all := c.Coverage(t.Context(), func(string) traffic.Sample { return sample },
		func(string) *mirror.Options { return &mirror.Options{Vary: registry.Strings{"Accept"}} })
	return all[len(all)-1]
}

// mustForecast wants a cause, or the time that is left.
func mustForecast(t *testing.T, c *cache.Cache, r traffic.Request, want string) {
	t.Helper()
	f := forecastOf(t, c, r)
	got := (time.Duration(f.LastsMS) * time.Millisecond).String()
	if f.Absent > 0 {
		got = "absent"
	} else if f.Answered == 0 {
		got = f.Groups[0].Cause
	}
	if got != want {
		t.Errorf("the forecast for %q is %s, want %s", r.Name, got, want)
	}
}

func TestTheForecastOfAResponseIsWhatTheOutageGives(t *testing.T) {
	type step func(*testing.T, *cache.Cache, *httpOrigin) *cache.Cache
	purge := func(mode registry.Mode) step {
		return func(t *testing.T, c *cache.Cache, _ *httpOrigin) *cache.Cache {
			invalidate(t, c, mode, pageURL)
			return c
		}
	}
	bound := func(d time.Duration) step {
		return func(t *testing.T, c *cache.Cache, o *httpOrigin) *cache.Cache {
			time.Sleep(time.Minute)
			options := cache.Defaults()
			options.StaleIfError = d
			if err := c.Reload([]cache.Registry{mirrorOf(o)}, options); err != nil {
				t.Fatal(err)
			}
			return c
		}
	}
	becomes := func(change func(*originState)) step {
		return func(t *testing.T, c *cache.Cache, o *httpOrigin) *cache.Cache {
			o.set(change)
			response(t.Context(), c, request(page))
			return c
		}
	}
	for name, row := range map[string]struct {
		do            step
		forecast, got string
	}{
		"a soft purge":   {do: purge(registry.ModeSoft), forecast: "2m0s", got: "one stale"},
		"a hard purge":   {do: purge(registry.ModeHard), forecast: "purged", got: "error"},
		"a higher bound": {do: bound(time.Hour), forecast: "59m0s", got: "one stale"},
		"a lower bound":  {do: bound(time.Second), forecast: "too_old", got: "error"},
		"at a peer":      {do: peerOf, forecast: "24h0m0s", got: "one stale"},
		"private":        {do: becomes(func(s *originState) { s.body = "" }), forecast: "private", got: "pass"},
		"withdrawn":      {do: becomes(func(s *originState) { s.body, s.status = "gone", http.StatusNotFound }), forecast: "absent", got: "gone stale"},
		"a ticket":       {do: becomes(func(s *originState) { s.body, s.directives, s.only = "two", registry.Freshness{}, mirror.ForOneRequest }), forecast: "ticket", got: "error"},
		"of a site": {do: becomes(func(s *originState) {
			s.body, s.directives, s.only = "two", registry.Freshness{}, mirror.ForRevalidation
		}), forecast: "unshared", got: "error"},
		"must revalidate": {do: becomes(func(s *originState) { s.body, s.directives.StaleIfError = "two", 0 }), forecast: "forbidden", got: "error"},
	} {
		t.Run(name, func(t *testing.T) {
			withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
				c = row.do(t, c, o)
				o.asked()
				mustForecast(t, c, traffic.Request{Name: page}, row.forecast)
				mustBeAsked(t, o)
				o.failsWith(errRefused)
				mustGet(t, c, page, row.got)
			})
		})
	}
}

func TestTheForecastFindsAVariantThatFits(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, _ *httpOrigin) {
		mustForecast(t, c, traffic.Request{Name: page + "Accept=application%2Foctet-stream"}, "2m0s")
		mustForecast(t, c, traffic.Request{Name: page, URL: true, Reason: "request"}, "2m0s")
		mustForecast(t, c, traffic.Request{Name: "other#", URL: true, Reason: "request"}, "request")
		mustForecast(t, c, traffic.Request{Name: page + "Accept=text%2Fhtml"}, "missing")
	})
}

func TestTheForecastReadsTheDiskAndLeavesMemoryAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, web := newStore(t), traffic.Request{Name: "web"}
		c := openOver(t, s, nil, unwatched("r", tagged()), cache.Registry{Name: "m", Kind: registry.KindService, Of: []string{"r"}})
		defer closeCache(t, c)
		c.Lookup(t.Context(), query("web"))
		time.Sleep(10 * time.Second)
		cache.Squeeze(c)
		mustForecast(t, c, web, "23h59m50s")
		mustForecast(t, c, traffic.Request{Name: "web", HasMaxAge: true, MaxAge: time.Minute}, "50s")
		mustForecast(t, c, traffic.Request{Name: "web", HasMaxAge: true}, "max_age")
		if rec := c.InMemory(registry.Key{Registry: "r", Name: "web"}); rec != nil {
			t.Error("the record is in memory")
		}
		release := s.stop("get")
		mustForecast(t, c, web, "unchecked")
		release()
		invalidate(t, c, registry.ModeHard, registry.Selector{All: true})
		mustForecast(t, c, web, "missing")
	})
}

func TestTheForecastFollowsAnEvictionHereAndAtAPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, web := unwatched("r", tagged()), traffic.Request{Name: "web"}
		cluster := &onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: open(t, nil, r)}
		cluster.self = open(t, func(o *cache.Options) { o.Members = cluster }, r)
		cluster.peer.Lookup(t.Context(), query("web"))
		mustForecast(t, cluster.self, web, "24h0m0s")
		cache.Squeeze(cluster.peer)
		mustForecast(t, cluster.self, web, "missing")
	})
}

func TestTheForecastCountsTheNamesThatAreHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{List: true}
		for i := range 30 {
			f.Put(fmt.Sprint("s", i), instance("a"))
		}
		r := unwatched("r", f)
		r.WarmUpTo = 10
		c := open(t, nil, r)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if n := forecastOf(t, c, traffic.Request{}).Names; n.Held != c.Registries()[0].Services || n.Held == 30 || n.Remedy == "" {
			t.Errorf("during the sweep: %+v", n)
		}
		time.Sleep(2 * time.Minute)
		if n := forecastOf(t, c, traffic.Request{}).Names; *n != (registry.HeldNames{Held: 30, Listed: 30}) {
			t.Errorf("after the sweep: %+v", n)
		}
		f.Remove("s0")
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "s0"}})
		_, _ = c.Lookup(t.Context(), now("s0"))
		if n := forecastOf(t, c, traffic.Request{}).Names; *n != (registry.HeldNames{Held: 29, Listed: 29}) {
			t.Errorf("after a deletion that the list lacks: %+v", n)
		}
	})
}

func TestTheForecastCountsTheCopiesThatAProxyKeeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, watched("r", registrytest.NewFake("r")))
		read := traffic.Request{Name: "config", Reason: traffic.ReasonProxy}
		mustForecast(t, c, read, "proxy")
		read.Details = &traffic.Details{KeptSince: time.Now().Add(time.Second), KeptUntil: time.Now().Add(time.Hour)}
		mustForecast(t, c, read, "first_read")
		read.Details.KeptSince = time.Time{}
		mustForecast(t, c, read, "1h0m0s")
		time.Sleep(2 * time.Hour)
		mustForecast(t, c, read, "proxy")
	})
}

func TestAFailedReadCountsForTheRegistryThatListsItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := registrytest.NewFake("a"), registrytest.NewFake("b")
		a.Caps, b.Caps = registry.Capabilities{List: true}, registry.Capabilities{List: true}
		a.Put("of-a", instance("a"))
		b.Put("of-b", instance("b"))
		c := open(t, nil, unwatched("a", a), unwatched("b", b))
		if _, err := c.Names(t.Context(), &registry.NamesQuery{}); err != nil {
			t.Fatal(err)
		}
		a.SetError(errRefused)
		b.SetError(errRefused)
		time.Sleep(10 * time.Minute) // the lists no longer prove an absence
		for name, want := range map[string]string{"of-a": "a", "of-b": "b", "unlisted": "a"} {
			answer, err := c.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: -1})
			var r traffic.Request
			if r.NoteLookup(registry.Key{Name: name}, &answer, err); r.Outcome != traffic.Error || r.Source != want {
				t.Errorf("%s counts as %s for %q, want an error for %q", name, r.Outcome, r.Source, want)
			}
		}
	})
}
