package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const breakEven = 4

// A downloadable registry has 200 names, each with the instance a.
type downloadable struct {
	*registrytest.Fake
	keys               []registry.Key
	lookups, downloads atomic.Int64
	before             func(ctx context.Context) error // runs before a download; may be nil
}

func newDownloadable() *downloadable {
	d := &downloadable{Fake: registrytest.NewFake("r")}
	for i := range 200 {
		d.keys = append(d.keys, registry.Key{Registry: "r", Name: fmt.Sprint("s", i)})
		d.Put(d.keys[i].Name, instance("a"))
	}
	return d
}

func (d *downloadable) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	d.lookups.Add(1)
	time.Sleep(time.Millisecond)
	return d.Fake.Lookup(ctx, name, have)
}

func (*downloadable) BreakEven() int { return breakEven }

func (d *downloadable) Download(ctx context.Context) (registry.SourceFunc, error) {
	d.downloads.Add(1)
	if d.before != nil {
		if err := d.before(ctx); err != nil {
			return nil, err
		}
	}
	records := map[string]*registry.Record{}
	for _, key := range d.keys {
		if rec, err := d.Fake.Lookup(ctx, key.Name, nil); err == nil {
			rec.Revision = registry.Revision{}
			records[key.Name] = rec
		}
	}
	return func(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
		if rec := records[name]; rec != nil {
			return rec.WithIndex(rec.Index), nil
		}
		return nil, registry.ErrNotFound
	}, nil
}

// batch begins a batch, and returns the function that looks up some of its names, which must have an instance.
func (d *downloadable) batch(t *testing.T, c *cache.Cache) func(keys []registry.Key, want string) registry.Answer {
	time.Sleep(time.Millisecond)
	ctx := c.PrepareBatch(t.Context(), d.keys, time.Now(), time.Minute)
	return func(keys []registry.Key, want string) (a registry.Answer) {
		t.Helper()
		for _, key := range keys {
			var err error
			a, err = c.Lookup(ctx, &registry.Query{Registry: "r", Name: key.Name, MaxAge: -1, Aside: true, Timeout: 5 * time.Second})
			if err != nil || a.Stale || a.Record.Instances[0].ID != want {
				t.Fatalf("%s: %s, want %s", key.Name, describe(a, err), want)
			}
		}
		return a
	}
}

func (d *downloadable) cost(t *testing.T, lookups, downloads int64) {
	t.Helper()
	if l, n := d.lookups.Swap(0), d.downloads.Swap(0); l != lookups || n != downloads {
		t.Fatalf("%d lookups and %d downloads, want %d and %d", l, n, lookups, downloads)
	}
}

// resting returns a cache that confirms an entry at its second lookup.
func resting(t *testing.T, d *downloadable) *cache.Cache {
	d.Caps.WatchAll = false
	r := unwatched("r", d)
	r.Watch = true
	return open(t, nil, r)
}

func TestABatchDownloadsOnceThatPaysOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownloadable()
		c := resting(t, d)
		for i := range 3 {
			d.batch(t, c)(d.keys[3*i:3*i+3], "a")
		}
		d.cost(t, 9, 0)
		d.batch(t, c)(d.keys[9:], "a")
		d.cost(t, breakEven, 1)
	})
}

func TestADownloadAnswersOnlyThoseWhoAskedBeforeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownloadable()
		c := resting(t, d)
		look := d.batch(t, c)
		look(d.keys[:100], "a")
		for _, key := range d.keys {
			d.Put(key.Name, instance("b"))
		}
		time.Sleep(time.Second)
		if a := look(d.keys[100:101], "a"); a.Age < time.Second {
			t.Errorf("an answer of the download is %s old", a.Age)
		}

		if a, err := c.Lookup(t.Context(), query("s101")); err != nil || a.Record.Instances[0].ID != "b" {
			t.Fatalf("a single lookup gets %s", describe(a, err))
		}
		look(d.keys[101:102], "b") // an answer does not go back
		invalidate(t, c, registry.ModeHard, registry.Selector{Key: d.keys[102]})
		look(d.keys[102:103], "b")
		d.batch(t, c)(d.keys, "b")
	})
}

func TestABatchGoesOnIfItsDownloadFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDownloadable()
		d.before = func(context.Context) error { return errors.New("blocked") }
		d.batch(t, resting(t, d))(d.keys, "a")
		d.cost(t, int64(len(d.keys)), 1)
	})
}

// awaitingDownload returns a cache whose lookups of all names have given up on a download, and the function that ends it.
func awaitingDownload(t *testing.T) (*downloadable, *cache.Cache, func()) {
	d, slow := newDownloadable(), make(chan struct{})
	d.before = func(ctx context.Context) error {
		select {
		case <-slow:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	c := resting(t, d)
	ctx := c.PrepareBatch(t.Context(), d.keys, time.Now(), time.Minute)
	for _, key := range d.keys {
		_, _ = c.Lookup(ctx, &registry.Query{Registry: "r", Name: key.Name, MaxAge: -1, Aside: true, Timeout: 2 * time.Millisecond}) // most time out
	}
	d.cost(t, breakEven, 1)
	return d, c, func() { close(slow); synctest.Wait() }
}

func TestASlowDownloadIsNotInVainAndHoldsUpNoSingleLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c, end := awaitingDownload(t)
		if _, err := c.Lookup(t.Context(), query("s100")); err != nil {
			t.Fatal(err)
		}
		d.cost(t, 1, 0)
		time.Sleep(10 * time.Second)
		end()
		if l := d.lookups.Load(); l > 10 {
			t.Errorf("%d lookups beside the download", l)
		}
		for _, key := range d.keys {
			if _, err := cached(c, key.Name); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestADownloadThatHangsHidesNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, c, _ := awaitingDownload(t)
		d.SetError(errors.New("down"))
		time.Sleep(10 * time.Second)
		if len(c.Faults()) == 0 {
			t.Error("no fault is reported")
		}
	})
}

func TestAWarmUpIsABatch(t *testing.T) {
	for what, warm := range map[string]func(*cache.Registry){
		"the first load": func(r *cache.Registry) { r.WarmAll = true },
		"spare copies":   func(r *cache.Registry) { r.WarmUpTo = 1000 },
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newDownloadable()
				r := unwatched("r", d)
				warm(&r)
				c := open(t, nil, r)
				time.Sleep(5 * time.Second)
				for _, key := range d.keys {
					if _, err := cached(c, key.Name); err != nil {
						t.Fatal(err)
					}
				}
				if l, n := d.lookups.Load(), d.downloads.Load(); l > 20 || n != 1 {
					t.Errorf("%d lookups and %d downloads", l, n)
				}
			})
		})
	}
}
