package cache_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestEntriesOfAnotherRegistryAreNotCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := tagged(), newStore(t)
		for range 50 {
			f.Put("web", instance("old")) // a high revision
		}
		r := unwatched("r", f)
		r.Identity = "https://user:secret@registry.example"
		c := openOver(t, s, nil, r)
		c.Lookup(t.Context(), query("web"))
		synctest.Wait()
		closeCache(t, c)
		if id, _ := s.Identity("r"); id == "" || strings.Contains(id, "secret") {
			t.Errorf("identity on disk: %q", id)
		}
		other := registrytest.NewFake("r")
		other.Put("web", instance("new"))
		moved := unwatched("r", other)
		moved.Identity = "https://elsewhere.example"
		for i, want := range []string{"moved", "still moved"} {
			c = openOver(t, s, func(o *cache.Options) { o.Verify = time.Second }, moved)
			if i == 0 {
				if a, err := cached(c, "web"); err != nil || ids(a) != "old" || !a.Stale {
					t.Errorf("%s: %s; want old, stale", want, describe(a, err))
				}
				synctest.Wait()
			}
			if i == 1 {
				if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "new" || a.Stale {
					t.Errorf("%s: %s; want new at once, though its revision is lower", want, describe(a, err))
				}
				if got := c.Stats().Unchanged; got != 0 {
					t.Errorf("%s: %d conditional fetches", want, got)
				}
			}
			closeCache(t, c)
		}
	})
}

func TestReloadTellsTheDiskOfAnotherRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := tagged(), newStore(t)
		for range 50 {
			f.Put("web", instance("old"))
		}
		c := openOver(t, s, nil, unwatched("r", f))
		c.Lookup(t.Context(), query("web"))
		synctest.Wait()
		before, _ := s.Identity("r")
		other := registrytest.NewFake("r")
		other.SetError(errors.New("down"))
		moved := unwatched("r", other)
		moved.Identity = "https://elsewhere.example"
		if err := c.Reload([]cache.Registry{moved}, cache.Defaults()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if after, _ := s.Identity("r"); after == before {
			t.Error("the identity on disk is that from before")
		}
		closeCache(t, c)
		other.SetError(nil)
		other.Put("web", instance("new"))
		c = openOver(t, s, func(o *cache.Options) { o.Verify = time.Second }, moved)
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "new" || a.Stale {
			t.Errorf("after a restart: %s; want new at once, though its revision is lower", describe(a, err))
		}
		closeCache(t, c)
	})
}

func TestEntriesOfARegistryThatIsGoneLeaveTheDisk(t *testing.T) {
	for _, restart := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f, g, s := tagged(), tagged(), newStore(t)
			both := []cache.Registry{unwatched("r", f), unwatched("gone", g)}
			c := openOver(t, s, nil, both...)
			for _, name := range []string{"r", "gone"} {
				q := query("web")
				q.Registry = name
				c.Lookup(t.Context(), q)
			}
			synctest.Wait()
			if s.names() != "web web" {
				t.Fatalf("%q on disk", s.names())
			}
			if restart {
				closeCache(t, c)
				c = openOver(t, s, nil, both[0])
			} else if err := c.Reload(both[:1], cache.Defaults()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if s.names() != "web" {
				t.Errorf("restart=%t: %q on disk, want what r says of web", restart, s.names())
			}
			closeCache(t, c)
			g.SetError(errors.New("down"))
			c = openOver(t, s, nil, both...)
			q := query("web")
			q.Registry = "gone"
			if a, err := c.Lookup(t.Context(), q); err == nil {
				t.Errorf("restart=%t: %s of a registry that was gone", restart, describe(a, err))
			}
			closeCache(t, c)
		})
	}
}

// The disk notes which source its entries came from.
func TestAReplacedRegistryIsAnotherOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, was, now := newStore(t), closing("r"), closing("r")
		r := unwatched("r", was.Fake)
		r.Source, r.Identity = was, "one"
		c := openOver(t, s, nil, r)
		if _, err := lookIn(t, c, "r"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		before, _ := s.Identity("r")
		r.Source, r.Identity = now, "two"
		if err := c.Replace(r); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if after, _ := s.Identity("r"); before == "" || after == "" || after == before {
			t.Errorf("identity %q, %q before", after, before)
		}
		closeCache(t, c)
	})
}

func TestTheKeysOfARemovedPrefixLeaveTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
			return &registry.Record{Document: []byte("[]"), Wishes: registry.NoWishes}, nil
		})
		s := newStore(t)
		for _, prefixes := range [][]string{{"a...", "b..."}, {"a..."}} {
			c := openOver(t, s, nil, cache.Registry{Name: "r", Kind: registry.KindKeys, Source: source, Services: prefixes, Warm: prefixes})
			time.Sleep(time.Minute)
			closeCache(t, c)
			if onDisk := s.stored(registry.Key{Registry: "r", Name: "b..."}) != nil; onDisk != (len(prefixes) == 2) {
				t.Errorf("with %v, the disk has %s", prefixes, s.names())
			}
		}
	})
}
