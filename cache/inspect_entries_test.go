package cache_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// walk reads all pages of entries, and calls between after each page.
func walk(t testing.TB, c *cache.Cache, limit int, between func(page int)) (names []string) {
	t.Helper()
	q := registry.EntriesQuery{Limit: limit}
	for page := 1; ; page++ {
		rows, more := c.Entries(q)
		for _, r := range rows {
			names = append(names, r.Name)
		}
		if !more {
			return names
		}
		last := rows[len(rows)-1]
		q.After = registry.Key{Registry: last.Registry, Name: last.Name}
		if between != nil {
			between(page)
		}
	}
}

// numbered adds the names n000000 and so on to a cache, in the registry in.
func numbered(t testing.TB, c *cache.Cache, in string, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		rec := &registry.Record{Key: registry.Key{Registry: in, Name: fmt.Sprintf("n%06d", i)}, Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}
		if err := c.Upsert(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAWalkLooksAtEachEntryOnceOrTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", registrytest.NewFake("r")))
		const entries = 5000
		numbered(t, c, "r", 0, entries)
		if names := walk(t, c, 10, nil); len(names) != entries {
			t.Errorf("%d names, want %d", len(names), entries)
		}
		if looked := c.Stats().Looked; looked > 3*entries { // once to sort them, once on their page, and one more for each page
			t.Errorf("%d entries looked at for a walk through %d", looked, entries)
		}
	})
}

func TestAWalkThroughTheDiskReadsEachEntryAFewTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t)
		const entries, registries = 2000, 20
		var list []cache.Registry
		for i := range registries {
			list = append(list, unwatched(fmt.Sprint("r", i), registrytest.NewFake("r")))
		}
		c := openOver(t, s, nil, list...)
		for i := range entries {
			numbered(t, c, fmt.Sprint("r", i%registries), i, i+1)
		}
		time.Sleep(100 * time.Millisecond) // all are written
		cache.Squeeze(c)
		before := s.scanned
		if names := walk(t, c, 100, nil); len(names) != entries {
			t.Errorf("%d names, want %d", len(names), entries)
		}
		if read := s.scanned - before; read > 5*entries { // and not once for each of the registries
			t.Errorf("%d entries read for a walk through %d", read, entries)
		}
		closeCache(t, c)
	})
}

// An entry that exists throughout a walk is listed once, and in order. Others
// may come and go meanwhile, and the entry itself may move between memory and
// disk.
func TestAWalkIsStableWhileEntriesComeAndGo(t *testing.T) {
	for _, disk := range []bool{false, true} {
		t.Run(fmt.Sprint("disk ", disk), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := unwatched("r", registrytest.NewFake("r"))
				var c *cache.Cache
				if disk {
					c = openOver(t, newStore(t), nil, r)
					defer closeCache(t, c)
				} else {
					c = open(t, nil, r)
				}
				numbered(t, c, "r", 0, 200)
				time.Sleep(100 * time.Millisecond)
				names := walk(t, c, 7, func(page int) {
					if page > 25 {
						return // otherwise the walk never ends
					}
					numbered(t, c, "r", 1000+10*page, 1010+10*page) // behind all others
					for i := page; i < 200; i += 17 {               // and between them
						rec := &registry.Record{Key: registry.Key{Registry: "r", Name: fmt.Sprintf("n%06d-%d", i, page)}, Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}
						if err := c.Upsert(t.Context(), rec); err != nil {
							t.Fatal(err)
						}
					}
					if disk && page%5 == 0 {
						time.Sleep(100 * time.Millisecond)
						cache.Squeeze(c)
					}
					if disk && page%5 == 2 {
						for i := page; i < 200; i += 3 {
							cached(c, fmt.Sprintf("n%06d", i))
						}
					}
				})
				old, last := 0, ""
				for _, n := range names {
					if n <= last {
						t.Fatalf("%s after %s", n, last)
					}
					last = n
					if n < "n000200" && !strings.Contains(n, "-") {
						old++
					}
				}
				if old != 200 {
					t.Errorf("%d of the 200 that were there throughout", old)
				}
			})
		})
	}
}

func TestAnEntryCountsOnlyTheHitsThatSparedTheSource(t *testing.T) {
	for name, row := range map[string]struct {
		ttl  time.Duration
		body string
		want uint64
	}{
		"fresh":       {time.Hour, "one", 4},
		"revalidated": {0, "one", 0},
		"passed":      {time.Hour, "", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newOrigin(row.ttl)
			o.has(row.body)
			c := open(t, nil, mirrorOf(o))
			for range 5 {
				time.Sleep(time.Second)
				response(t.Context(), c, request(page))
			}
			if rows, _ := c.Entries(registry.EntriesQuery{Limit: 1}); rows[0].Hits != row.want {
				t.Errorf("%s: %d hits, want %d", name, rows[0].Hits, row.want)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", tagged()))
		for range 3 {
			c.Lookup(t.Context(), query("web"))
		}
		if rows, _ := c.Entries(registry.EntriesQuery{Limit: 1}); rows[0].Hits != 2 {
			t.Errorf("a record has %d hits after a miss and two hits", rows[0].Hits)
		}
	})
}
