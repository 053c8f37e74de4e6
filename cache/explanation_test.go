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

// wantAccounts looks up a name, and compares the gist of its explanation.
func wantAccounts(t *testing.T, c *cache.Cache, q *registry.Query, want string) []registry.Account {
	t.Helper()
	c.Lookup(t.Context(), q)
	synctest.Wait()
	accounts := c.Explain(q, "")
	var all []string
	for _, a := range accounts {
		text := a.Registry + " " + a.State
		if a.Confirmed != nil {
			text += " by " + a.Confirmed.Means + a.Confirmed.Peer
		}
		if a.Fresh != nil {
			text += fmt.Sprintf(" for %dms by %s", a.Fresh.LeftMS, a.Fresh.By)
		}
		for _, f := range a.Followers {
			text += fmt.Sprintf(" %s:%t", f.Kind, f.Live)
		}
		all = append(all, text)
	}
	if got := strings.Join(all, "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	return accounts
}

func TestAnExplanationFollowsTheLifeOfAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, disk := fill(registrytest.NewFake("r")), newStore(t)
		c := openOver(t, disk, nil, unwatched("r", f))
		wantAccounts(t, c, query("web"), "r fresh by fetch for 30000ms by ttl")
		wantAccounts(t, c, query("none"), "r absent by fetch for 5000ms by negative_ttl")
		time.Sleep(time.Second)
		wantAccounts(t, c, now("web"), "r fresh by not-modified for 30000ms by ttl")
		f.SetError(errIO)
		inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Prefix: "we"}}}
		if err := c.Invalidate(t.Context(), inv); err != nil {
			t.Fatal(err)
		}
		invalidate(t, c, registry.ModeSoft, web)
		a := wantAccounts(t, c, query("web"), "r stale by not-modified")[0]
		if i := a.Invalidation; i.Mode != "verify" || i.Selector != "prefix we" || i.ID != inv.ID() || !strings.Contains(a.Error, errIO.Error()) {
			t.Errorf("covered by %+v, and the error is %q", i, a.Error)
		}
		wantAccounts(t, c, query("other"), "r failed")
		closeCache(t, c)
		c = openOver(t, disk, nil, unwatched("r", f))
		defer closeCache(t, c)
		wantAccounts(t, c, query("web"), "r stale by disk")
	})
}

func TestAnExplanationNamesTheWatchThePeerAndTheRegistrysLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, func(o *cache.Options) { o.TTL = time.Second }, watched("r", fill(each("r"))))
		askedTwice(c, "web")
		a := wantAnswer(t, c, query("web"), "a")
		time.Sleep(time.Minute + time.Second)
		wantAccounts(t, c, query("web"), "r fresh by watch for 19000ms by watch watch:true")

		owner := &laggingOwner{copy: registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Fresh: true, Age: time.Second, From: "-2"}}
		c = open(t, func(o *cache.Options) { o.Members = owner }, unwatched("r", each("r")))
		wantAccounts(t, c, query("web"), "r fresh by peer-2 for 29000ms by ttl")

		s := new(scripted).gives("a", expiring(5*time.Second, 0))
		c = open(t, nil, unwatched("r", s))
		wantAccounts(t, c, query("web"), "r fresh by fetch for 4800ms by expiry")
		s.gives("b", noStore())
		wantAccounts(t, c, now("web"), "r not-stored by fetch")
	})
}

func TestAnExplanationHasEachPartOfAMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("a", fill(registrytest.NewFake("a"))), unwatched("b", registrytest.NewFake("b")),
			cache.Registry{Name: "m", Kind: registry.KindService, Of: []string{"a", "b"}})
		wantAccounts(t, c, query("web"), "a fresh by fetch for 30000ms by ttl; b absent by fetch for 5000ms by negative_ttl")
	})
}
