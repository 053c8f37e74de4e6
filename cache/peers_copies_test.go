package cache_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A busyOwner is a cluster whose Fetch the test defines.
type busyOwner struct {
	laggingOwner
	fetch atomic.Pointer[ownersAnswer] // flights in the background read it at any time
}

type ownersAnswer func(context.Context) (registry.Copy, registry.Position, bool)

func (p *busyOwner) answer(with ownersAnswer) { p.fetch.Store(&with) }

func (p *busyOwner) Fetch(ctx context.Context, _ registry.Ask) (registry.Copy, registry.Position, bool) {
	if fetch := p.fetch.Load(); fetch != nil {
		return (*fetch)(ctx)
	}
	return registry.Copy{}, 0, false
}

func TestAnOwnerIsAskedAgainWhenAnInvalidationOvertookItsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, owner := fill(registrytest.NewFake("r")), &busyOwner{}
		c := open(t, func(o *cache.Options) { o.Members = owner }, unwatched("r", fake))
		a, err := c.Lookup(t.Context(), query("web"))
		if err != nil {
			t.Fatal(err)
		}
		calls, asked, position := fake.Calls(""), 0, registry.Position(0)
		owner.answer(func(context.Context) (registry.Copy, registry.Position, bool) {
			if asked++; asked == 1 {
				applied := c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{web}})
				position = applied.PositionTaken()
				return registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Fresh: true}, 0, true
			}
			return registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Fresh: true}, position, true
		})
		invalidate(t, c, registry.ModeVerify, web)
		if a, err = c.Lookup(t.Context(), query("web")); err != nil || a.Stale {
			t.Error(describe(a, err))
		}
		if n := fake.Calls("") - calls; n != 0 || asked != 2 {
			t.Errorf("%d calls of the registry, %d of the owner; want none and two", n, asked)
		}
	})
}

// A laggingOwner has a record, and has not received any invalidation yet.
type laggingOwner struct {
	cachetest.Alone
	copy registry.Copy
}

func (p *laggingOwner) Owns(registry.Key) bool { return false }

func (p *laggingOwner) Fetch(context.Context, registry.Ask) (registry.Copy, registry.Position, bool) {
	return p.copy, 0, p.copy.Record != nil
}

func TestAnOwnerThatLacksAnInvalidationIsNotBelieved(t *testing.T) {
	fake := registrytest.NewFake("r")
	fake.Put("web", instance("old"))
	owner := &laggingOwner{}
	c := open(t, func(o *cache.Options) { o.Members = owner }, unwatched("r", fake))
	a, err := c.Lookup(t.Context(), query("web"))
	if err != nil {
		t.Fatal(err)
	}
	owner.copy = registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Fresh: true}
	fake.Put("web", instance("new"))
	inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Key: registry.Key{Name: "web"}}}}
	if err := c.Invalidate(t.Context(), inv); err != nil {
		t.Fatal(err)
	}
	if a, err = c.Lookup(t.Context(), query("web")); err != nil || a.Stale || ids(a) != "new" {
		t.Errorf("%s, stale %t, %v; want what the registry says", ids(a), a.Stale, err)
	}
}

// A cacheOwner is a cluster in which another cache owns all names.
type cacheOwner struct {
	laggingOwner
	other    *cache.Cache
	position atomic.Uint64 // of the asking node, up to which other has all invalidations
	asked    atomic.Int64
}

func (p *cacheOwner) Fetch(ctx context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	p.asked.Add(1)
	position := registry.Position(p.position.Load())
	if cp, ok := p.other.Copy(a); !a.Any && !(ok && cp.Suits(a)) {
		p.other.Fill(ctx, a)
	}
	cp, ok := p.other.Copy(a)
	return cp, position, ok && cp.Fresh
}

// An outage is a node that owns no name, after its registry has failed. own is
// the registry as this node sees it, and owners as the owner does.
type outage struct {
	*cache.Cache
	cluster     *cacheOwner
	own, owners *registrytest.Fake
	names       int
}

func beginOutage(t *testing.T, names int) *outage {
	o := &outage{own: registrytest.NewFake("r"), owners: registrytest.NewFake("r"), names: names}
	o.cluster = &cacheOwner{other: open(t, nil, unwatched("r", o.owners))}
	o.Cache = open(t, func(opts *cache.Options) { opts.Members = o.cluster }, unwatched("r", o.own))
	o.change("old")
	o.lookUp(t)
	o.own.SetError(failWith(503))
	o.owners.SetError(failWith(503))
	o.change("unseen")
	o.lookUp(t)
	if state := o.Registries()[0].State; state != "down" {
		t.Fatalf("the registry is %s during the outage", state)
	}
	return o
}

// change gives all names another instance, and invalidates them on both nodes.
func (o *outage) change(id string) {
	for i := range o.names {
		o.own.Put(fmt.Sprint("n", i), instance(id))
		o.owners.Put(fmt.Sprint("n", i), instance(id))
	}
	inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}
	o.cluster.other.Apply(inv)
	applied := o.Apply(inv)
	o.cluster.position.Store(uint64(applied.PositionTaken()))
}

// lookUp looks up all names, and counts the fresh answers by their instance.
func (o *outage) lookUp(t *testing.T) map[string]int {
	fresh := map[string]int{}
	for i := range o.names {
		if a, err := o.Lookup(t.Context(), query(fmt.Sprint("n", i))); err == nil && !a.Stale {
			fresh[ids(a)]++
		}
		synctest.Wait()
	}
	return fresh
}

// use looks up all names each second for two minutes.
func (o *outage) use(t *testing.T) {
	for range 120 {
		time.Sleep(time.Second)
		o.lookUp(t)
	}
}

func TestANodeThatOwnsNoNameRecoversWithItsRegistry(t *testing.T) {
	for _, names := range []int{1, 10} { // one name leaves the breaker closed, and ten open it
		t.Run(fmt.Sprint(names, " names"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := beginOutage(t, names)
				o.owners.SetError(nil)
				o.use(t) // the owner notices first, and answers all questions from then on
				synctest.Wait()
				calls := o.own.Calls("")
				o.own.SetError(nil)
				o.use(t)
				if s := o.Registries()[0]; s.State != "up" || s.Breaker != "closed" {
					t.Errorf("the registry is %s, and its breaker %s", s.State, s.Breaker)
				}
				o.change("new")
				if fresh := o.lookUp(t); fresh["new"] != names {
					t.Errorf("the fresh answers after an invalidation are %v", fresh)
				}
				if n := o.own.Calls("") - calls; n > names {
					t.Errorf("%d calls of the registry; want a probe at most, and then none", n)
				}
			})
		})
	}
}

func TestAnOpenBreakerDoesNotKeepANodeFromAskingTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := beginOutage(t, 10)
		o.use(t)
		asked := o.cluster.asked.Load()
		o.use(t)
		if n := o.cluster.asked.Load() - asked; n > 100 {
			t.Errorf("the owner was asked %d times for 1200 lookups in an outage; want a back-off", n)
		}
		o.owners.SetError(nil) // only the owner reaches the registry
		calls := o.own.Calls("")
		o.use(t)
		o.change("new")
		for range 3 { // a name for which a probe has just failed waits out its back-off
			o.lookUp(t)
			time.Sleep(time.Second)
		}
		if fresh := o.lookUp(t); fresh["new"] != 10 {
			t.Errorf("the fresh answers are %v, want all from the owner", fresh)
		}
		if n := o.own.Calls("") - calls; breaker(o.Cache) != "open" || n > 6+63 {
			t.Errorf("the breaker is %s after %d calls; want it open, a turn for each pause, and a try for each second", breaker(o.Cache), n)
		}
	})
}

func TestANodeTakesNoCopyThatOnlyThePeersTTLHasKept(t *testing.T) {
	hour := time.Hour
	brief := registry.NoWishes
	brief.TTL = time.Minute
	for _, directives := range []registry.Freshness{noStore(), brief} {
		synctest.Test(t, func(t *testing.T) {
			s := new(scripted).gives("old", directives)
			crew := newCrew(t, false,
				func(r *cache.Registry) { *r = unwatched("r", s); r.Overrides.TTL = &hour },
				func(r *cache.Registry) { *r = unwatched("r", s) })
			crew.mates[0].answers(asked)
			s.gives("new", directives)
			time.Sleep(2 * time.Minute)
			if got := crew.mates[1].answers(asked); !strings.HasPrefix(got, "new") || strings.Contains(got, "old") {
				t.Errorf("with %+v, the node without a ttl answers %q", directives, got)
			}
		})
	}
}

func TestACopyThatOnlyTheOwnersWatchKeepsFreshIsRenewed(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		ttl := 10 * time.Second
		quiet := func(r *cache.Registry) {
			f := r.Source.(*registrytest.Fake)
			f.Caps.Interval, f.Alive, r.Overrides.TTL = time.Minute, time.Minute, &ttl
		}
		c := newCrew(t, whole, quiet, quiet)
		owner := c.anOwner()
		owner.answers(asked)
		time.Sleep(3 * ttl)
		if got := owner.others()[0].answers(asked); got != "1" {
			t.Errorf("%q", got)
		}
	})
}

func TestANodeThatPollsTakesNoCopyOlderThanItsFallbackTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, alike, func(r *cache.Registry) { r.Watch = false })
		cuts["refused"](c.mates[0])
		c.mates[1].answers(asked)
		time.Sleep(time.Minute)
		if got := c.mates[0].answers(asked); got != "1" {
			t.Errorf("%q", got)
		}
	})
}

func TestACopyAgesWhileItWaitsForTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t, nil, unwatched("r", tagged()))
		a, _ := c.Lookup(t.Context(), query("web"))
		time.Sleep(10 * time.Second)
		cp := registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Fresh: true, Age: time.Second, At: time.Now()}
		time.Sleep(time.Second)
		asOf, _ := c.Began(everythingLogged)
		c.Offer(cp, c.Fingerprint("r"), asOf)
		beginsWith(t, "r: a age=2s")(cached(c, "web"))
	})
}

// An oldPeerCluster is a cluster whose only peer has an old record, and owns nothing.
type oldPeerCluster struct {
	recordingCluster
	record *registry.Record
	asOf   registry.Position // up to which the peer has all invalidations
}

func (l *oldPeerCluster) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(l.Fetch(ctx, a))
}

func (l *oldPeerCluster) Fetch(_ context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	return registry.Copy{Entry: registry.Entry{Key: a.Key, Record: l.record}, Age: time.Minute}, l.asOf, a.Any && l.record != nil
}

func TestAMemberThatMissedAChangeFetchesItFromAPeerInAnOutage(t *testing.T) {
	for peerHasIt, want := range map[bool]string{true: "new", false: "old"} {
		synctest.Test(t, func(t *testing.T) {
			own, others, peer := registrytest.NewFake("r"), registrytest.NewFake("r"), &oldPeerCluster{recordingCluster: recordingCluster{synced: true}}
			own.Put("web", instance("old"))
			c := open(t, func(o *cache.Options) { o.Members = peer }, unwatched("r", own))
			_, _ = c.Lookup(t.Context(), query("web"))
			time.Sleep(2 * time.Minute)
			own.SetError(failWith(503))
			others.Put("web", instance("old"))
			others.Put("web", instance("new"))
			changed, _ := open(t, nil, unwatched("r", others)).Lookup(t.Context(), query("web"))
			peer.record = changed.Record
			applied := c.Apply(&registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{web}})
			if peerHasIt {
				peer.asOf = applied.PositionTaken()
			}
			_, _ = c.Lookup(t.Context(), query("web"))
			time.Sleep(time.Second)
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != want || !a.Stale {
				t.Errorf("the peer has the change: %t; got %s, want %s as stale", peerHasIt, describe(a, err), want)
			}
		})
	}
}
