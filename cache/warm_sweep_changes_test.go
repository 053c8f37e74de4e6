package cache_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A changeLister lists the names that deploy has changed.
type changeLister struct {
	*registrytest.Fake

	mu      sync.Mutex // protects the fields below
	changed []string
	asked   int
	err     error
}

func (s *changeLister) ListChanges(context.Context) (changed []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	if s.err == nil {
		changed, s.changed = s.changed, nil
	}
	return changed, s.err
}

// deploy gives the first names another instance.
func (s *changeLister) deploy(count int, id string) {
	putNames(s.Fake, count, id)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range count {
		s.changed = append(s.changed, nth(i))
	}
}

func (s *changeLister) timesAsked() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

func openChangeLister(t *testing.T, names int, err error) (*cache.Cache, *changeLister) {
	s := &changeLister{Fake: manyNames(watchesEach, names, "a"), err: err}
	r := spared(s.Fake, names)
	r.Source = s
	c := open(t, nil, r)
	time.Sleep(5 * time.Second)
	return c, s
}

func TestOneMemberRenewsTheSpareCopiesThatHaveChangedOnAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const names, deployed = 300, 20
		var sources []*changeLister
		listing := func(r *cache.Registry) {
			s := &changeLister{Fake: r.Source.(*registrytest.Fake)}
			putNames(s.Fake, names, "a")
			s.Caps.List, r.Source, r.WarmUpTo = true, s, 1000
			sources = append(sources, s)
		}
		c := newCrew(t, false, listing, listing, listing)
		time.Sleep(time.Minute)
		var calls, asked int
		for _, s := range sources {
			s.deploy(deployed, "b")
			calls, asked = calls-s.Calls(""), asked-s.timesAsked()
		}
		time.Sleep(75 * time.Second)
		for _, s := range sources {
			calls, asked = calls+s.Calls(""), asked+s.timesAsked()
		}
		if calls > deployed+5 || asked > 2 || c.watches() > 0 {
			t.Errorf("%d calls, %d lists of changes and %d watches", calls, asked, c.watches())
		}
		for _, m := range c.mates {
			for i := range deployed {
				if got := atHand(m.Cache, nth(i)); got != "b" {
					t.Fatalf("n%d has %s of %s", m.id, got, nth(i))
				}
			}
		}
	})
}

func TestChangedCopiesAreFetchedWithinABudgetThatDelaysNoClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const names = 600
		c, s := openChangeLister(t, names, nil)
		s.deploy(names, "b")
		time.Sleep(time.Minute)
		if calls := callsIn(s.Fake, time.Minute); calls < 200 || calls > 300 {
			t.Errorf("%d calls in a minute", calls)
		}
		began := time.Now()
		if a, err := asked(c, nth(names-1)); ids(a) != "b" || time.Since(began) > 0 {
			t.Errorf("a client got %s after %v", describe(a, err), time.Since(began))
		}
	})
}

func TestChangedCopiesThatAnOutageHeldUpAreFetchedAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := openChangeLister(t, 20, nil)
		s.deploy(20, "b")
		time.Sleep(56 * time.Second) // the first few have been fetched
		s.SetError(errRefused)
		time.Sleep(10 * time.Second)
		s.SetError(nil)
		time.Sleep(time.Minute)
		if served := servedInOutage(c, s.Fake, 20, "b"); served != 20 {
			t.Errorf("%d of 20 names are served as they last were", served)
		}
	})
}

func TestARegistryThatRefusesToListChangesIsNotAtFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := openChangeLister(t, 20, errRefused)
		s.deploy(20, "b")
		time.Sleep(10 * time.Minute)
		if _, faults := c.Ready(); len(faults) > 0 || s.timesAsked() > 11 {
			t.Errorf("faults %q after %d lists of changes", faults, s.timesAsked())
		}
		if served := servedInOutage(c, s.Fake, 20, "b"); served != 20 {
			t.Errorf("the sweep has renewed %d of 20 names", served)
		}
	})
}
