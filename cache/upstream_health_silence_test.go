package cache_test

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A fetchingCluster has one peer, which owns everything.
type fetchingCluster struct{ onePeerCluster }

func (c *fetchingCluster) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(c.Fetch(ctx, a))
}

func (c *fetchingCluster) Fetch(ctx context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asOf, _ := c.self.Began(everythingLogged)
	if a.Any || !c.peer.Fill(ctx, a) {
		return registry.Copy{}, 0, false
	}
	cp, ok := c.peer.Copy(a)
	return cp, asOf, ok
}

// eachSecond starts a client in each second, and returns what they have got.
func eachSecond(clients int, get func(i int) string) []string {
	var all sync.WaitGroup
	got := make([]string, clients)
	for i := range got {
		time.Sleep(time.Second)
		all.Go(func() { got[i] = get(i) })
	}
	all.Wait()
	return got
}

// waitInSilence is how long the client waits that comes i seconds after the first.
func waitInSilence(i int) time.Duration {
	return max(time.Duration(5-i)*time.Second, 1500*time.Millisecond)
}

func TestASilentOriginIsWaitedForOnceAndASlowOneAlways(t *testing.T) {
	for _, viaOwner := range []bool{false, true} {
		for usual, takes := range map[time.Duration]time.Duration{0: time.Hour, 6 * time.Second: 6 * time.Second} {
			withMirror(t, 10*time.Second, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
				if viaOwner {
					cluster := &fetchingCluster{onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: c}}
					c = open(t, func(o *cache.Options) { o.Members = cluster }, mirrorOf(o))
					cluster.self = c
				}
				get := func(i int) string { return response(t.Context(), c, request(fmt.Sprint(i, "#"))) }
				o.needs(usual)
				eachSecond(15, get)
				o.asked()
				o.needs(takes)
				for i, got := range eachSecond(15, get) {
					want := "one after 6s"
					if usual == 0 {
						want = fmt.Sprint("one stale after ", waitInSilence(i))
					}
					if got != want {
						t.Errorf("via the owner: %t; client %d got %q, want %q", viaOwner, i, got, want)
					}
				}
				if calls := o.asked(); len(calls) != 15 {
					t.Errorf("via the owner: %t; 15 clients have caused the calls %q", viaOwner, calls)
				}
			})
		}
	}
}

func TestAURLThatHangsMakesASlowOneStaleOnlyOnce(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		mustGet(t, c, "b#", "one")
		for _, step := range [][2]string{{"two", "one stale after 1.5s"}, {"three", "three after 2s"}} {
			o.needs(time.Hour)
			mustGet(t, c, page, "one stale after 5s")
			time.Sleep(5 * time.Second)
			o.set(func(s *originState) { s.body, s.takes = step[0], 2*time.Second })
			mustGet(t, c, "b#", step[1])
			time.Sleep(time.Second)
		}
	})
}

func TestAMemberHearsOfTheSilenceThatAPeerHasWaitedFor(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
		o.needs(time.Hour)
		getWithTicket(t.Context(), peerOf(t, peer, o), page)
		mustGet(t, peer, page, "one stale after 1.5s")
	})
}

// fallSilent keeps all further answers on their way until the test ends.
func (p *nearParent) fallSilent(t *testing.T) {
	p.onTheWay.Store(new(func(*ask.Answer) { <-t.Context().Done() }))
}

func TestALeafWaitsOnceForASilentOriginOrParent(t *testing.T) {
	for silent, more := range map[string]time.Duration{"origin": time.Millisecond, "parent": time.Second} {
		withMirror(t, 10*time.Second, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
			leaf, link := leafOf(t, parent)
			get := func(i int) string { return getWithTicket(t.Context(), leaf, fmt.Sprint(i, "#")) }
			eachSecond(50, get)
			if silent == "origin" {
				o.needs(time.Hour)
			} else {
				link.fallSilent(t)
			}
			eachSecond(50, func(i int) string {
				began := time.Now()
				if got := get(i); !strings.HasPrefix(got, "one stale") || time.Since(began) > waitInSilence(i)+more {
					t.Errorf("the %s is silent: client %d got %q", silent, i, got)
				}
				return ""
			})
		})
	}
}

func TestASilentRegistryIsWaitedForOnce(t *testing.T) {
	const clients = 50
	forADay := func(o *cache.Options) { o.StaleIfError = 24 * time.Hour }
	for at, more := range map[string]time.Duration{"owner": 0, "other member": 0, "leaf": time.Second, "leaf of a silent parent": time.Second} {
		synctest.Test(t, func(t *testing.T) {
			f := registrytest.NewFake("r")
			c := open(t, forADay, unwatched("r", f))
			var link *nearParent
			if at == "other member" {
				cluster := &fetchingCluster{onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: c}}
				c = open(t, func(o *cache.Options) { forADay(o); o.Members = cluster }, unwatched("r", f))
				cluster.self = c
			} else if at != "owner" {
				c, link = leafOf(t, c)
			}
			for i := range clients {
				f.Put(nth(i), instance("a"))
				if _, err := asked(c, nth(i)); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Hour)
			if f.SetDelay(time.Hour); at == "leaf of a silent parent" {
				link.fallSilent(t)
			}
			eachSecond(clients, func(i int) string {
				began := time.Now()
				if a, err := asked(c, nth(i)); ids(a) != "a" || time.Since(began) > waitInSilence(i)+more {
					t.Errorf("at the %s: client %d after %s: %s", at, i, time.Since(began), describe(a, err))
				}
				return ""
			})
		})
	}
}
