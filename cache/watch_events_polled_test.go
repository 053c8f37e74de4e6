package cache_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A pollingSource takes 12 s for each lookup and list. plugins/adapter has the tests with a real one.
type pollingSource struct {
	*registrytest.Fake
	calls atomic.Int64
}

func onlyPolls(r *cache.Registry) {
	f := r.Source.(*registrytest.Fake)
	f.Caps, f.Alive = registry.Capabilities{List: true, Watch: true, WatchAll: true, Interval: 70 * time.Second}, 22*time.Second
	r.Source, r.WarmUpTo, r.Overrides.TTL = &pollingSource{Fake: f}, 100, new(5*time.Second)
}

func (*pollingSource) OnlyPolls() bool    { return true }
func (*pollingSource) Polls() bool        { return true }
func (*pollingSource) ListsByWatch() bool { return true }

func (s *pollingSource) poll(ctx context.Context) {
	s.calls.Add(1)
	_ = retry.Sleep(ctx, 12*time.Second)
}

func (s *pollingSource) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	s.poll(ctx)
	return s.Fake.Lookup(ctx, name, have)
}

func (s *pollingSource) List(ctx context.Context) ([]string, error) {
	s.poll(ctx)
	return s.Fake.List(ctx)
}

func TestMembersLeaveThePollingToTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, onlyPolls, onlyPolls, onlyPolls)
		time.Sleep(time.Minute)
		owner, other := c.roles()
		for range 100 {
			time.Sleep(3 * time.Second)
			page, err := other.Names(t.Context(), &registry.NamesQuery{Limit: 100})
			if got := other.answers(asked); got != "1" || page.Stale || len(page.Rows) != len(crewNames) {
				t.Fatalf("the answers are %q, and the list is %+v, %v", got, page, err)
			}
		}

		invalidate(t, other.Cache, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "a"}})
		if a, err := other.Lookup(t.Context(), &registry.Query{Name: "a", MaxAge: -1, Timeout: 15 * time.Second}); err != nil || a.Stale {
			t.Errorf("after an invalidation: %s", describe(a, err))
		}

		owner.fake.Put("b") // the owner has no fresh answer while it doubts that
		for range 20 {
			time.Sleep(time.Second)
			if a, err := asked(other.Cache, "b"); err != nil || ids(a) != "1" || !a.Stale {
				t.Fatalf("after the loss of all instances: %s", describe(a, err))
			}
		}
		for _, m := range c.mates {
			if calls := m.reg.Source.(*pollingSource).calls.Load(); m != owner && calls > 0 || m.Registries()[0].State == "down" {
				t.Errorf("n%d has made %d calls, and says %q", m.id, calls, m.degraded())
			}
		}
	})
}

func TestTheOwnersLastPollIsFreshOnlyWhileSomebodyPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, onlyPolls, onlyPolls, onlyPolls)
		time.Sleep(time.Minute)
		owner, other := c.roles()
		before := other.answers(asked)
		for _, m := range c.mates {
			m.fake.SetError(context.DeadlineExceeded)
		}
		owner.fake.DropWatches(context.DeadlineExceeded)
		time.Sleep(10 * time.Second)
		if after := other.answers(cached); before != "1" || after != "1 stale" {
			t.Errorf("%q before the outage, %q in it", before, after)
		}
	})
}

func TestANewMemberIsReadyOnceItHasTheOwnersRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, onlyPolls, onlyPolls)
		for range 3 { // one of them may become the owner
			time.Sleep(time.Minute)
			m := c.join(func(r *cache.Registry) { onlyPolls(r); r.Warm = []string{"a"} })
			if time.Sleep(20 * time.Second); !m.Loaded() {
				t.Errorf("n%d is not ready", m.id)
			}
		}
	})
}

func TestASlowPollHoldsUpNoNameOfTheNextRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := watched("first", registrytest.NewFake("first"))
		onlyPolls(&first)
		first.Watch = false
		c := open(t, nil, first, watched("second", fill(registrytest.NewFake("second"))))
		go asked(c, "cart")
		time.Sleep(6 * time.Second)
		if a, err := asked(c, "web"); err != nil || a.Details&registry.DetailPartial == 0 {
			t.Errorf("%s, want a partial answer before the poll has ended", describe(a, err))
		}
	})
}

func withoutCopies(r *cache.Registry) { onlyPolls(r); r.WarmUpTo = 0 }

func TestClientsWaitForAnOwnerThatIsOnlyBusy(t *testing.T) {
	for name, row := range map[string]struct {
		pause     time.Duration // between two clients
		downloads bool
	}{
		"it answers other questions": {200 * time.Millisecond, false},
		"nothing shows that it runs": {2 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrew(t, true, withoutCopies, withoutCopies)
				time.Sleep(time.Minute)
				owner, other := c.roles()
				owner.answers(asked)
				time.Sleep(12 * time.Second) // until the owner has the last name too
				owner.lag.Store(int64(300 * time.Millisecond))
				var clients sync.WaitGroup
				for i, name := range crewNames {
					clients.Go(func() {
						if a, err := other.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: -1, Timeout: 5 * time.Second}); err != nil {
							t.Errorf("%s: %s", name, describe(a, err))
						}
					})
					time.Sleep(row.pause)
					owner.lag.Store(int64(min(time.Duration(i+4)*100*time.Millisecond, 700*time.Millisecond)))
				}
				clients.Wait()
				if calls := other.reg.Source.(*pollingSource).calls.Load(); calls > 0 != row.downloads {
					t.Errorf("the member has made %d calls", calls)
				}
			})
		})
	}
}

func TestAMemberPollsForAClientIfTheOwnerStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, withoutCopies, withoutCopies)
		time.Sleep(time.Minute)
		owner, other := c.roles()
		owner.lag.Store(int64(time.Hour))
		if a, err := other.Lookup(t.Context(), &registry.Query{Name: "a", MaxAge: -1, Timeout: 12600 * time.Millisecond}); err != nil {
			t.Error(describe(a, err))
		}
	})
}

func TestMembersRenewTheCopiesOfAPolledRegistryThatNobodyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		briefly := func(r *cache.Registry) { onlyPolls(r); r.Overrides.StaleIfError = new(10 * time.Minute) }
		c := newCrew(t, true, briefly, briefly)
		time.Sleep(15 * time.Minute)
		owner, other := c.roles()
		if calls := other.reg.Source.(*pollingSource).calls.Load(); calls > 0 {
			t.Errorf("the member has made %d calls", calls)
		}
		c.change(func() { owner.heard = false })
		other.fake.SetError(context.DeadlineExceeded)
		time.Sleep(6 * time.Minute)
		if got := other.answers(cached); got != "1 stale" {
			t.Errorf("late in an outage, the answers are %q", got)
		}
	})
}

func TestNoMemberBlamesTheRegistryWhileTheOwnerDoubtsAnAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrew(t, true, onlyPolls, onlyPolls, onlyPolls)
		owner, other := c.roles()
		testkit.Until(t, "the member has prefetched all names", func() bool { return other.Registries()[0].Services == len(crewNames) })
		owner.fake.Vanish("b")
		synctest.Wait()
		if a, err := asked(other.Cache, "b"); err != nil || ids(a) != "1" || a.Details != registry.DetailSWR|registry.DetailInvalidated {
			t.Errorf("%s, details %b", describe(a, err), a.Details)
		}
	})
}
