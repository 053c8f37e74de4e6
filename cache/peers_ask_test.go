package cache_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestALookupGetsTheFirstAnswerOfOwnerAndRegistry(t *testing.T) {
	for _, c := range []struct {
		owner, source time.Duration // how long each takes, of a lookup's second
		want          string
		calls         int
	}{
		{400 * time.Millisecond, 0, "owner", 0},
		{time.Hour, 400 * time.Millisecond, "source", 1},
		{900 * time.Millisecond, 900 * time.Millisecond, "owner", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			f.Put("web", instance("source"))
			f.SetDelay(c.source)
			rec := &registry.Record{Key: registry.Key{Registry: "r", Name: "web"}, Kind: registry.KindService, Wishes: registry.NoWishes,
				Instances: []registry.Instance{instance("owner")}}
			rec.Seal(1)
			owner := &busyOwner{}
			owner.answer(func(ctx context.Context) (registry.Copy, registry.Position, bool) {
				return registry.Copy{Entry: registry.Entry{Key: rec.Key, Record: rec}, Fresh: true}, 0, retry.Sleep(ctx, c.owner) == nil
			})
			q := query("web")
			q.Timeout = time.Second
			a, err := open(t, func(o *cache.Options) { o.Members = owner }, unwatched("r", f)).Lookup(t.Context(), q)
			if err != nil || ids(a) != c.want || f.Calls("") != c.calls {
				t.Errorf("%+v: %s after %d calls", c, describe(a, err), f.Calls(""))
			}
		})
	}
}

func TestOnlyRenewalsAndLeavesGiveTheOwnerMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		given := make(chan time.Duration, 16)
		owner := &busyOwner{}
		owner.answer(func(ctx context.Context) (registry.Copy, registry.Position, bool) {
			given <- ownership.Leisure(ctx)
			return registry.Copy{}, 0, false
		})
		c := open(t, func(o *cache.Options) { o.Members, o.TTL, o.Jitter = owner, 30*time.Second, 0 }, unwatched("r", fill(registrytest.NewFake("r"))))
		expect := func(after, want time.Duration) {
			t.Helper()
			time.Sleep(after)
			if _, err := c.Lookup(t.Context(), query("web")); err != nil {
				t.Fatal(err)
			}
			if got := <-given; got != want {
				t.Errorf("after %s, the owner has %s, want %s", after, got, want)
			}
		}
		expect(0, 0)
		expect(25*time.Second, 500*time.Millisecond)
		synctest.Wait()
		invalidate(t, c, registry.ModeVerify, registry.Selector{All: true})
		expect(0, 0)

		q := ask.Question{Key: registry.Key{Registry: "r", Name: "db"}, Shape: c.Bequeath(nil)[0].Shape, Timeout: time.Second}
		if c.Prepare(t.Context(), q, nil, true); <-given != 500*time.Millisecond {
			t.Error("the question of a leaf gives the owner no more time than a lookup")
		}
	})
}
