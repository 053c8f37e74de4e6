package cache_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

func TestWhatAResponseIsGoodForAfterAChangeOfTheConfiguration(t *testing.T) {
	cases := []struct {
		what     string
		change   func(*cache.Registry)
		up, down string
	}{
		{"nothing", alike, "one", "one"},
		{"a rule", func(r *cache.Registry) { r.Shape = "other" }, "two", "one stale"},
	}
	for _, tc := range cases {
		for _, how := range []string{"reload", "restart", "reload and restart"} {
			t.Run(tc.what+"/"+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, o := newStore(t), newOrigin(time.Hour)
					r := mirrorOf(o)
					c := openOver(t, s, nil, r)
					defer func() { c.Close() }()
					mustGet(t, c, page, "one")
					mustGet(t, c, "other#", "one")
					if tc.change(&r); strings.Contains(how, "reload") {
						if err := c.Reload([]cache.Registry{r}, cache.Defaults()); err != nil {
							t.Fatal(err)
						}
					}
					if synctest.Wait(); strings.Contains(how, "restart") {
						closeCache(t, c)
						c = openOver(t, s, nil, r)
					}
					o.has("two")
					mustGet(t, c, page, tc.up)
					o.failsWith(errRefused)
					mustGet(t, c, "other#", tc.down)
				})
			})
		}
	}
}

func TestConfirmationsWithoutATTLStayOffTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(0)
		c := openOver(t, s, nil, mirrorOf(o))
		defer func() { c.Close() }()
		for range 200 {
			mustGet(t, c, page, "one")
			time.Sleep(100 * time.Millisecond)
		}
		key := registry.Key{Registry: "m", Name: page}
		s.mu.Lock()
		puts, confirms := s.puts[key], s.confirms[key]
		s.mu.Unlock()
		if puts != 1 || confirms != 0 {
			t.Fatalf("written %d times and confirmed %d times, want 1 and 0", puts, confirms)
		}
		closeCache(t, c)
		o.failsWith(errRefused)
		c = openOver(t, s, nil, mirrorOf(o))
		mustGet(t, c, page, "one stale")
	})
}

func TestAMarkerEndsTheCopyInMemoryAndOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(0)
		c := openOver(t, s, nil, mirrorOf(o))
		defer func() { c.Close() }()
		mustGet(t, c, page, "one")
		time.Sleep(25 * time.Second) // so the marker is young at the first pass over memory
		o.has("")
		mustGet(t, c, page, "pass")
		mustGet(t, c, personal, "pass")
		o.failsWith(errRefused)
		time.Sleep(time.Minute)
		mustGet(t, c, page, "error")
		if names := s.names(); names != "" {
			t.Fatalf("the disk has %q", names)
		}
	})
}

func TestInventedURLsEvictNoResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(time.Hour)
		c := open(t, func(o *cache.Options) { o.Memory = 1 << 20 }, mirrorOf(o))
		mustGet(t, c, page, "one")
		o.set(func(s *originState) { s.status = http.StatusNotFound })
		mustGet(t, c, "gone#", "one")
		o.has("")
		mustGet(t, c, "closed#", "pass")
		rows, _ := c.Entries(registry.EntriesQuery{State: "negative"})
		if n := c.Registries()[0].Services; n != 1 || len(rows) != 2 {
			t.Fatalf("%d records and the negative entries %v, want 1 and 2", n, rows)
		}
		o.has(strings.Repeat("x", 10_000))
		for i := range 200 {
			c.Lookup(t.Context(), request(fmt.Sprint(i, "#")))
		}
		synctest.Wait()
		if m := c.Memory(); m.Bytes > m.Limit/2 {
			t.Fatalf("responses with status 404 take %d of %d bytes", m.Bytes, m.Limit)
		}
		mustGet(t, c, page, "one")
	})
}

func TestOnlyLookupsOfItsKindSeeAMirror(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, other := newOrigin(0), unwatched("r", tagged())
		c := open(t, nil, other)
		follows := registry.Subscribe{Prefix: new("")}
		early, notices := c.Subscribe(follows), c.Notices(follows)
		defer early.Close()
		defer notices.Close()
		if err := c.Reload([]cache.Registry{mirrorOf(o), other}, cache.Defaults()); err != nil {
			t.Fatal(err)
		}
		early.Take(nil)
		notices.Take(nil)
		mustGet(t, c, page, "one")
		o.has("two")
		mustGet(t, c, page, "two")
		invalidate(t, c, registry.ModeVerify, pageURL, registry.Selector{Key: registry.Key{Registry: "m", Name: page}})
		o.asked()
		names, _, _ := early.Take(nil)
		heard, _, _ := notices.Take(nil)

		for _, in := range []string{"", "m"} {
			for _, kind := range append(registry.Kinds(), "") {
				q := &registry.Query{Registry: in, Kind: kind, Name: page, MaxAge: -1}
				a, _ := c.Lookup(t.Context(), q)
				list, _ := c.Names(t.Context(), &registry.NamesQuery{Registry: in, Kind: kind, Limit: 10})
				if got := fmt.Sprint(list.Rows, c.Explain(q, "")); a.Record != nil || strings.Contains(got, "page") || strings.Contains(got, "{m ") {
					t.Errorf("registry %q, kind %q: got %v and %s", in, kind, a.Record, got)
				}
			}
		}
		report, _ := c.Refresh(t.Context(), []registry.Selector{{All: true}, web})
		refreshed := slices.ContainsFunc(report.Services, func(item registry.ReportItem) bool { return item.Registry == "m" })
		samples := c.Sample(10, func(k registry.Key) bool { return k.Registry == "m" })
		if got := fmt.Sprint(names, heard); strings.Contains(got, "page") || len(samples) > 0 || refreshed {
			t.Errorf("got %s, %d samples and the report %v", got, len(samples), report)
		}
		forged := &registry.Record{Key: registry.Key{Registry: "m", Name: page}, Wishes: registry.NoWishes}
		if err := c.Upsert(t.Context(), forged); err == nil {
			t.Error("a feed may store a response")
		}
		mustBeAsked(t, o)
	})
}

func TestResponsesAreRevalidatedSoonWhileTheirFeedIsDown(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		c.SetFeeds([]ownership.Lease{{Feed: "f", Registry: "m"}})
		time.Sleep(time.Minute)
		o.has("two")
		mustGet(t, c, page, "two")
	})
}

func TestALeafGetsAMirrorOnlyAsAWholeAndNothingPersonal(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, c *cache.Cache, _ *httpOrigin) {
		mustGet(t, c, personal, "one")
		shape := c.Bequeath(nil)[0].Shape
		for rule, want := range map[string]bool{"m": true, "m/*": true, "m/p*": false, "*": false, "other": false} {
			reads, _ := registry.ParseReads([]string{rule})
			gets := func(name string) bool {
				q := ask.Question{Key: registry.Key{Registry: "m", Name: name}, Shape: shape, Timeout: time.Second}
				pushed, _, _ := c.Held(q.Key, reads)
				return c.Prepare(t.Context(), q, reads, true)().Record != nil || pushed.Record != nil
			}
			heard, hears := c.Visible(pageURL, reads)
			if got := []bool{len(c.Bequeath(reads)) > 0, gets(page), hears && heard == pageURL}; slices.Contains(got, !want) || gets(personal) {
				t.Errorf("with the rule %s, a leaf knows, gets and hears: %v; gets what is personal: %t", rule, got, gets(personal))
			}
		}
	})
}

func TestAResponseOnDiskIsListedAsALookupGetsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(time.Hour)
		c := openOver(t, s, nil, mirrorOf(o))
		mustGet(t, c, page, "one")
		closeCache(t, c)
		c = openOver(t, s, func(o *cache.Options) { o.Idle = time.Second }, mirrorOf(o))
		defer c.Close()
		time.Sleep(time.Minute)
		cache.Squeeze(c)
		rows, _ := c.Entries(registry.EntriesQuery{State: "fresh"})
		if len(rows) != 1 || rows[0].Tier != "disk" {
			t.Errorf("%+v; want one fresh row of the disk", rows)
		}
		mustGet(t, c, page, "one")
	})
}

func TestAResponseFromDiskIsFreshOnlyOnceItsFeedIsAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(time.Hour)
		c := openOver(t, s, nil, mirrorOf(o))
		mustGet(t, c, page, "one")
		closeCache(t, c)
		time.Sleep(time.Minute)
		c = openOver(t, s, nil, mirrorOf(o))
		defer c.Close()
		q := request(page)
		q.OnlyCached = true
		for _, alive := range []bool{false, true} {
			c.SetFeeds([]ownership.Lease{{Feed: "f", Registry: "m", Alive: alive}})
			if a, err := c.Lookup(t.Context(), q); err != nil || a.Stale == alive {
				t.Errorf("the feed is alive: %t; the response is stale: %t, %v", alive, a.Stale, err)
			}
		}
	})
}

func TestAResponseThatIsEvictedDuringItsFetchStillOutlastsTheOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(time.Second)
		c := openOver(t, s, nil, mirrorOf(o))
		defer c.Close()
		mustGet(t, c, page, "one")
		time.Sleep(time.Minute)
		cache.Squeeze(c)
		o.needs(time.Second)
		o.failsWith(errRefused)
		time.AfterFunc(time.Second/2, func() { cache.Squeeze(c) })
		mustGet(t, c, page, "one stale after 1s")
		mustGet(t, c, page, "one stale")
	})
}
