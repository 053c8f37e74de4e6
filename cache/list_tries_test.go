package cache_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A listOnly registry also counts the attempts to watch its list.
type listOnly struct {
	*registrytest.Fake
	watches atomic.Int64
}

func (s *listOnly) WatchList(ctx context.Context, emit func([]string)) error {
	s.watches.Add(1)
	return s.Fake.WatchList(ctx, emit)
}

func (s *listOnly) calls() int { return s.Lists() + s.Calls("") + int(s.watches.Load()) }

func inList(t *testing.T, c *cache.Cache, name string) bool {
	page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
	return slices.ContainsFunc(page.Rows, func(r registry.NameRow) bool { return r.Name == name })
}

// outageOfAList lets a registry fail whose list a member or its leaf has given to a client.
func outageOfAList(t *testing.T, test func(*testing.T, *cache.Cache, *listOnly)) {
	for _, onLeaf := range []bool{false, true} {
		t.Run(fmt.Sprint("on a leaf: ", onLeaf), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &listOnly{Fake: fill(each("r"))}
				s.Caps.List, s.Caps.WatchList = true, true
				r := watched("r", s.Fake)
				r.Source = s
				c := open(t, nil, r)
				if onLeaf {
					c, _ = leafOf(t, c)
				}
				time.Sleep(time.Second)
				if !inList(t, c, "web") {
					t.Fatal("the list lacks web")
				}
				time.Sleep(time.Minute)
				s.SetError(errRefused)
				test(t, c, s)
			})
		})
	}
}

func TestAClientOfTheListAloneHasTheRegistryTried(t *testing.T) {
	for _, follows := range []bool{false, true} {
		t.Run(fmt.Sprint("it follows: ", follows), func(t *testing.T) {
			outageOfAList(t, func(t *testing.T, c *cache.Cache, s *listOnly) {
				sub := c.Subscribe(registry.Subscribe{Prefix: new(""), Lists: true})
				defer sub.Close()
				if !follows {
					sub.Close()
				}
				use := func(d time.Duration) (calls int) {
					before := s.calls()
					for range d / (250 * time.Millisecond) {
						if time.Sleep(250 * time.Millisecond); !follows {
							inList(t, c, "web")
						}
					}
					return s.calls() - before
				}
				use(2 * time.Minute)
				if calls := use(time.Minute); calls < 30 || calls > 63 {
					t.Errorf("%d calls in a minute, want about one a second", calls)
				}
				s.Put("new", instance("a"))
				s.SetError(nil)
				use(2 * time.Second)
				s.SetError(errRefused) // so that the next line cannot load the list
				if !inList(t, c, "new") {
					t.Error("the list is old 2 s after the outage")
				}
			})
		})
	}
}

func TestAListIsNotTriedForClientsThatHaveLeftOrFollowAnother(t *testing.T) {
	outageOfAList(t, func(t *testing.T, c *cache.Cache, s *listOnly) {
		defer c.Subscribe(registry.Subscribe{Registry: "other", Prefix: new(""), Lists: true}).Close()
		defer c.Subscribe(registry.Subscribe{Kind: registry.KindMCP, Prefix: new(""), Lists: true}).Close()
		sub := c.Subscribe(registry.Subscribe{Prefix: new(""), Lists: true})
		time.Sleep(time.Minute)
		sub.Close()
		time.Sleep(time.Minute)
		before := s.calls()
		time.Sleep(10 * time.Minute)
		if calls := s.calls() - before; calls > 30 {
			t.Errorf("%d calls in ten minutes, want only those of the back-off", calls)
		}
	})
}
