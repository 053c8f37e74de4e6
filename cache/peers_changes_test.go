package cache_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A teller is a cluster in which this node owns all names. It records what the
// node tells the others.
type teller struct {
	cachetest.Alone
	mu   sync.Mutex
	told []string
	mode registry.Mode // see strictest
}

func (p *teller) Publish(inv *registry.Invalidation, _ bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mode = max(p.mode, inv.Mode)
	for i, s := range inv.Selectors {
		p.told = append(p.told, fmt.Sprintf("%s@%d", s.Key.Name, inv.Versions[i].Order))
	}
}

// take returns what was recorded since the last call.
func (p *teller) take() string {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	told := fmt.Sprint(p.told)
	p.told = nil
	return told
}

// strictest returns the strictest mode since the last call.
func (p *teller) strictest() registry.Mode {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	mode := p.mode
	p.mode = registry.ModeNone
	return mode
}

// A lateWatch reports changes only while nobody holds it back.
type lateWatch struct {
	*registrytest.Fake
	back chan struct{} // whoever puts a value here holds the watch back; waiting for a mutex would not count as blocked in a synctest bubble
}

func (w *lateWatch) Watch(ctx context.Context, since registry.Revision, names []string, emit func(registry.Event)) error {
	return w.Fake.Watch(ctx, since, names, func(ev registry.Event) {
		w.back <- struct{}{}
		defer func() { <-w.back }()
		emit(ev)
	})
}

func TestTheOthersAreToldOfAChangeThatAFetchFoundFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		w, cluster := &lateWatch{f, make(chan struct{}, 1)}, &teller{}
		r := watched("r", f)
		r.Source = w
		c := open(t, func(o *cache.Options) { o.Members = cluster }, r)
		synctest.Wait()
		c.Lookup(t.Context(), query("web"))
		cluster.take()

		w.back <- struct{}{}
		f.Put("web", instance("b"))
		if a, err := c.Lookup(t.Context(), now("web")); err != nil || ids(a) != "b" {
			t.Fatal(describe(a, err))
		}
		if told := cluster.take(); told != "[]" {
			t.Errorf("told %s of what a fetch found; the watch is to say it", told)
		}
		<-w.back
		if told, want := cluster.take(), fmt.Sprintf("[web@%d]", revision(t, c, "web")); told != want {
			t.Errorf("told %s, want %s", told, want)
		}
		if a, err := cached(c, "web"); err != nil || a.TTL <= time.Second {
			t.Errorf("ttl=%s, %v; want the watch's: a node does not doubt what it has told the others itself", a.TTL, err)
		}

		w.back <- struct{}{}
		f.Remove("web")
		if a, err := c.Lookup(t.Context(), now("web")); err != nil {
			t.Log(describe(a, err)) // an absence may have to be confirmed first
		}
		<-w.back
		if told := cluster.take(); told != "[web@0]" {
			t.Errorf("told %s of a name that is gone, want web@0", told)
		}
	})
}

func revision(t *testing.T, c *cache.Cache, name string) uint64 {
	a, err := cached(c, name)
	if err != nil {
		t.Fatal(err)
	}
	return a.Record.Revision.Order
}

func TestTheOthersAreToldOfNamesThatThisNodeDoesNotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Put("web", instance("a"))
		f.Put("db", instance("a"))
		cluster := &teller{}
		open(t, func(o *cache.Options) { o.Members = cluster }, watched("r", f))
		if told := cluster.take(); told != "[db@2 web@1]" && told != "[web@1 db@2]" {
			t.Errorf("as its watch began it told %s; want all names with their versions", told)
		}
		f.Put("db", instance("b"))
		if told := cluster.take(); told != "[db@3]" {
			t.Errorf("told %s of a change, want db@3", told)
		}
		f.Remove("db")
		if told := cluster.take(); told != "[db@0]" {
			t.Errorf("told %s of a name that is gone, want db@0", told)
		}
		time.Sleep(time.Minute) // in this time, the watch only gives signs of life
		if told := cluster.take(); told != "[]" {
			t.Errorf("told %s without a change", told)
		}
	})
}

// The other nodes would otherwise serve a deregistered service until Policy.Empty
// lets them believe that it is gone.
func TestTheOthersBelieveADeliberateDeletionAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Put("unheld", instance("a"))
		cluster := &teller{}
		c := open(t, func(o *cache.Options) { o.Members = cluster }, watched("r", f))
		c.Lookup(t.Context(), query("web"))
		for _, name := range []string{"web", "unheld"} {
			cluster.strictest()
			f.Put(name, instance("b"))
			if mode := cluster.strictest(); mode != registry.ModeSoft {
				t.Errorf("%s has changed: told with the mode %v", name, mode)
			}
			f.Remove(name) // the watch and the list both tell of it
			if mode := cluster.strictest(); mode != registry.ModeVerify {
				t.Errorf("%s is gone: told with the mode %v", name, mode)
			}
		}
	})
}

func TestTheOthersBelieveADeliberateRemovalOfInstancesThatThisNodeDoesNotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cluster := newRelay(watchesAll), &teller{}
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, func(o *cache.Options) { o.Members = cluster }, r)
		s.says("a", registry.Evidence{})
		c.Lookup(t.Context(), query("web"))
		s.emits(registry.Event{Kind: registry.EventSynced})
		cluster.strictest()
		s.emits(registry.Event{Kind: registry.EventUpsert, Name: "unheld", Record: &registry.Record{Deliberate: true, Wishes: registry.NoWishes}})
		if mode := cluster.strictest(); mode != registry.ModeVerify {
			t.Errorf("told with the mode %v", mode)
		}
	})
}
