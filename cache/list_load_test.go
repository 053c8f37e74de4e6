package cache_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A toldLists is a source whose calls for the list, and whose watch of it, give
// what a test sends them.
type toldLists struct {
	registry.Source
	loads, watch chan []string
}

func (toldLists) Can() registry.Capabilities {
	return registry.Capabilities{List: true, WatchList: true}
}

func (s toldLists) List(ctx context.Context) ([]string, error) {
	select {
	case names := <-s.loads:
		return names, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s toldLists) WatchList(ctx context.Context, emit func([]string)) error {
	for {
		select {
		case names := <-s.watch:
			emit(names)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func followLists(t *testing.T) (*cache.Cache, toldLists) {
	s := toldLists{registrytest.NewFake("r"), make(chan []string), make(chan []string)}
	r := unwatched("r", s)
	r.Watch = true
	return open(t, nil, r), s
}

func wantFreshList(t *testing.T, c *cache.Cache, want string) {
	t.Helper()
	synctest.Wait()
	page, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
	var names []string
	for _, row := range page.Rows {
		names = append(names, row.Name)
	}
	if got := strings.Join(names, " "); err != nil || page.Stale || got != want {
		t.Errorf("%q, stale: %t, %v; want %q, fresh", got, page.Stale, err, want)
	}
}

func TestASlowCallForTheListDoesNotUndoWhatTheWatchBrought(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := followLists(t)
		go c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
		synctest.Wait()
		s.watch <- []string{"new", "old"}
		synctest.Wait()
		s.loads <- []string{"old"}
		wantFreshList(t, c, "new old")
	})
}

func TestASignOfLifeConfirmsOnlyTheListOfTheWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := followLists(t)
		s.watch <- []string{"new", "old"}
		synctest.Wait()
		invalidate(t, c, registry.ModeSoft, web)
		go c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
		s.loads <- []string{"old"} // from a server that lags
		time.Sleep(time.Second)
		s.watch <- nil
		wantFreshList(t, c, "new old")
	})
}

func TestAListIsLoadedAgainWhenANameThatItLacksIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{List: true}
		c := open(t, nil, unwatched("r", f))
		wantFreshList(t, c, "")
		time.Sleep(time.Second)
		f.Put("web", instance("a"))
		beginsWith(t, "r: a")(c.Lookup(t.Context(), query("web")))
		wantFreshList(t, c, "web")
		wantFreshList(t, c, "web")
		if got := f.Lists(); got != 2 {
			t.Errorf("%d calls for the list, want 2", got)
		}
	})
}

// A laggingLister is a cache in between whose list is a minute old, unless it is
// asked for the latest.
type laggingLister struct{ registry.Source }

func (laggingLister) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (laggingLister) List(ctx context.Context) ([]string, error) {
	if registry.IsReadThrough(ctx) {
		return []string{"new", "old"}, nil
	}
	registry.Attest(ctx, registry.Evidence{Asked: time.Now().Add(-time.Minute), Relayed: true})
	return []string{"old"}, nil
}

func TestAListThatIsTooOldWhenItComesIsAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := unwatched("r", laggingLister{registrytest.NewFake("r")})
		c := open(t, func(o *cache.Options) { o.StaleIfError = 10 * time.Second }, r)
		for range 10 {
			time.Sleep(7 * time.Second)
			wantFreshList(t, c, "new old")
		}
	})
}

func TestNoCacheLoadsAFreshListAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps = registry.Capabilities{List: true}
		c := open(t, nil, unwatched("r", f))
		wantFreshList(t, c, "")
		f.Put("web", instance("a"))
		wantFreshList(t, c, "")
		latest := &registry.NamesQuery{Limit: 10, NoCache: true}
		for _, failure := range []error{nil, errRefused} {
			f.SetError(failure)
			if page, err := c.Names(t.Context(), latest); err != nil || len(page.Rows) != 1 {
				t.Errorf("the registry's error is %v: %+v, %v; want web", failure, page, err)
			}
		}
	})
}

// A laggingWatch brings an empty list whenever the test says so.
type laggingWatch struct {
	*registrytest.Fake
	due chan struct{}
}

func (s laggingWatch) WatchList(ctx context.Context, emit func([]string)) error {
	for {
		select {
		case <-s.due:
			emit([]string{})
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func TestTheLatestListDoesNotYieldToOneThatTheWatchBringsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := laggingWatch{fill(registrytest.NewFake("r")), make(chan struct{})}
		s.Caps = registry.Capabilities{List: true, WatchList: true}
		s.SetDelay(time.Second)
		r := unwatched("r", s)
		r.Watch = true
		c := open(t, nil, r)
		time.AfterFunc(time.Second/2, func() { s.due <- struct{}{} })
		if page, err := c.Names(registry.ReadThrough(t.Context()), &registry.NamesQuery{Limit: 10}); err != nil || len(page.Rows) != 1 {
			t.Errorf("%+v, %v; want web", page, err)
		}
	})
}

// A slowList is a source whose list takes this long, and comes from its watch.
type slowList struct {
	*registrytest.Fake
	takes time.Duration
	ended chan struct{} // gets a value for a list that is cut short; may be nil
}

func (slowList) ListsByWatch() bool { return true }

func (s slowList) List(ctx context.Context) ([]string, error) {
	if err := retry.Sleep(ctx, s.takes); err != nil {
		select {
		case s.ended <- struct{}{}:
		default:
		}
		return nil, err
	}
	return s.Fake.List(ctx)
}

func TestAListGetsAPollsTimeUnlessOtherCallsFail(t *testing.T) {
	for _, fails := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := slowList{fill(registrytest.NewFake("r")), 50 * time.Second, make(chan struct{}, 1)}
			s.Caps = registry.Capabilities{List: true}
			r := watched("r", s.Fake)
			r.Source = s
			c := open(t, hourly, r)
			_, _ = c.Names(t.Context(), &registry.NamesQuery{Limit: 100}) // it starts the list
			if fails {
				s.SetError(errors.New("refused"))
				asked(c, "web")
			}
			time.Sleep(s.takes)
			page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 100})
			if cut := len(s.ended) > 0; cut != fails || page.Complete == fails {
				t.Errorf("lookups fail: %t; the list was cut short: %t; %+v", fails, cut, page)
			}
		})
	}
}

func TestAListThatComesFromTheWatchFollowsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Caps = registry.Capabilities{List: true, Watch: true, WatchAll: true, PushEmpty: true}
		r := watched("r", f)
		r.Source = slowList{Fake: f}
		c := open(t, hourly, r)
		count := func() int {
			time.Sleep(time.Second)
			page, _ := c.Names(t.Context(), &registry.NamesQuery{Limit: 100})
			return len(page.Rows)
		}
		asked(c, "web")
		before := count()
		time.Sleep(time.Second)
		if f.Remove("web"); count() != before-1 {
			t.Errorf("%d names before a deletion, %d after it", before, count())
		}
	})
}
