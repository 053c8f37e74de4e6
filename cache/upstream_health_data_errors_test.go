package cache_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// sickly returns a registry that answers for all names except those that begin
// with "sick".
func sickly(sick error) registry.SourceFunc {
	return func(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
		if !strings.HasPrefix(name, "sick") {
			return &registry.Record{Key: registry.Key{Name: name}, Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes}, nil
		}
		if sick == nil { // the call hangs
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return nil, sick
	}
}

func TestSickNamesHarmNoOther(t *testing.T) {
	for _, row := range []struct {
		what string
		err  error
		sick int
	}{
		{"unreadable", &registry.UpstreamError{NameOnly: true, Err: errors.New("port: 808080")}, 10},
		{"500", failWith(500), 10},
		{"hangs", nil, 1},
	} {
		t.Run(row.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := open(t, nil, cache.Registry{Name: "r", Type: "func", Kind: registry.KindService, Source: sickly(row.err), Timeout: time.Second, Rate: 0})
				ctx, stop := context.WithCancel(t.Context())
				var asking sync.WaitGroup
				for i := range row.sick {
					asking.Go(func() {
						for ctx.Err() == nil {
							if _, err := c.Lookup(ctx, query(fmt.Sprintf("sick-%d", i))); err == nil {
								t.Error("a sick name is answered")
							}
							time.Sleep(10 * time.Millisecond)
						}
					})
				}
				time.Sleep(20 * time.Second)
				for i := range 1000 {
					if _, err := c.Lookup(ctx, query(fmt.Sprintf("sound-%d", i))); err != nil {
						t.Fatalf("lookup %d: %v", i, err)
					}
					time.Sleep(5 * time.Millisecond)
				}
				stop()
				asking.Wait()
				if s := c.Registries()[0]; s.Breaker != "closed" || row.err != nil && (s.LeftOut != 10 || !strings.HasPrefix(s.Flaws.List()[0], "sick-0: ")) {
					t.Errorf("status %+v", s)
				}
			})
		})
	}
}

func TestARegistryThatFailsForAllNamesIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(failWith(500))
		c := open(t, nil, unwatched("r", f))
		for i := range 40 {
			c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
		}
		if got := f.Calls(""); got != 20 || breaker(c) != "open" {
			t.Errorf("%d calls, breaker %s; want 20 and open", got, breaker(c))
		}
	})
}

func TestAHarmlessFailureIsNotToldLongAfterTheLastLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetError(&registry.UpstreamError{NameOnly: true, Harmless: true, Err: errors.New("the key may come back")})
		c := open(t, nil, unwatched("r", f))
		if _, err := c.Lookup(t.Context(), query("web")); err == nil || c.Registries()[0].LeftOut != 1 {
			t.Errorf("%v, %+v; want a failure that is told", err, c.Registries()[0])
		}
		time.Sleep(40 * time.Second)
		if s := c.Registries()[0]; s.LeftOut != 0 {
			t.Errorf("%+v", s)
		}
	})
}

func TestAnOddInstanceIsLeftOutAndTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		odd := instance("b")
		odd.Endpoints[0].Address = "10.0.0.1,10.0.0.2"
		f.Put("web", instance("a"), odd)
		for _, watched := range []bool{false, true} {
			r := unwatched("r", f)
			r.Watch = watched
			c := open(t, nil, r)
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" {
				t.Fatalf("%s, %v", ids(a), err)
			}
			synctest.Wait()
			ready, degraded := c.Ready()
			if s := c.Registries()[0]; s.LeftOut != 1 || !strings.Contains(s.Flaws.List()[0], `web: instance "b": address "10.0.0.1,10.0.0.2"`) || s.State != "degraded" || s.LastError != s.Flaws.List()[0] || !ready || len(degraded) != 1 {
				t.Errorf("watched %v: status %+v, ready %v, degraded %q", watched, s, ready, degraded)
			}
			f.Put("web", instance("a"), instance("c"))
			invalidate(t, c, registry.ModeHard, registry.Selector{All: true})
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a,c" {
				t.Errorf("mended: %s, %v", ids(a), err)
			}
			synctest.Wait()
			if s := c.Registries()[0]; s.LeftOut != 0 || len(s.Flaws) != 0 {
				t.Errorf("mended: %+v", s)
			}
			f.Put("web", instance("a"), odd)
		}
	})
}

func TestDataErrorsAreKnownAgainAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		odd := instance("b")
		odd.Endpoints[0].Address = "a b"
		f.Put("web", instance("a"), odd)
		_, start := onDisk(t, f, nil)
		c := start()
		for range 3 {
			if a, err := c.Lookup(t.Context(), now("web")); err != nil || ids(a) != "a" {
				t.Fatalf("%s, %v", ids(a), err)
			}
			if s := c.Registries()[0]; s.LeftOut != 1 {
				t.Errorf("nothing changed, and now nothing is left out: %+v", s)
			}
		}
		closeCache(t, c)
	})
}

func TestAConfirmationEndsWhatWasWrongWithAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, unwatched("r", f))
		c.Lookup(t.Context(), query("web"))
		f.SetError(failWith(500))
		c.Lookup(t.Context(), now("web"))
		if s := c.Registries()[0]; s.LeftOut != 1 {
			t.Errorf("the registry failed for web: %+v", s)
		}
		f.SetError(nil)
		time.Sleep(time.Minute)
		if a, err := c.Lookup(t.Context(), now("web")); err != nil || a.Stale {
			t.Errorf("%s", describe(a, err))
		}
		if s := c.Registries()[0]; s.LeftOut != 0 || c.Stats().Unchanged == 0 {
			t.Errorf("confirmed: %+v", s)
		}
	})
}

func TestDataErrorsAreKnownAsLongAsSomebodyAsksForTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		odd := instance("b")
		odd.Endpoints[0].Address = "a b"
		f := registrytest.NewFake("r")
		f.Put("web", instance("a"), odd)
		f.Put("db", odd)
		c := open(t, nil, unwatched("r", f))
		for range 20 {
			c.Lookup(t.Context(), query("web"))
			c.Lookup(t.Context(), query("db"))
			time.Sleep(10 * time.Minute)
			if s := c.Registries()[0]; s.LeftOut != 2 {
				t.Fatalf("in use: %+v", s)
			}
		}
		time.Sleep(time.Hour)
		if s := c.Registries()[0]; s.LeftOut != 0 {
			t.Errorf("nobody asks whether they were mended: %+v", s)
		}
	})
}

func TestDataErrorsAreForgottenOfNamesThatAnotherNodeOwns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		odd := instance("b")
		odd.Endpoints[0].Address = "a b"
		f, owner := registrytest.NewFake("r"), &busyOwner{}
		f.Put("web", instance("a"), odd)
		c := open(t, func(o *cache.Options) { o.Members = owner }, unwatched("r", f))
		a, err := c.Lookup(t.Context(), query("web")) // the owner does not answer
		if s := c.Registries()[0]; err != nil || s.LeftOut != 1 {
			t.Fatalf("%s, %+v", describe(a, err), s)
		}
		owner.answer(func(context.Context) (registry.Copy, registry.Position, bool) {
			return registry.Copy{Entry: registry.Entry{Key: a.Record.Key, Record: a.Record}, Fresh: true}, 1 << 40, true
		})
		if a, err := c.Lookup(t.Context(), now("web")); err != nil {
			t.Error(describe(a, err))
		}
		time.Sleep(10 * time.Minute)
		c.Lookup(t.Context(), query("web"))
		synctest.Wait()
		if s := c.Registries()[0]; s.LeftOut != 0 {
			t.Errorf("the owner answers: %+v", s)
		}
	})
}

func TestOnlyTheOwnerGoesOnReportingANameThatFailedOnce(t *testing.T) {
	for owns, want := range map[bool]int{true: 1, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			odd := instance("b")
			odd.Endpoints[0].Address = "a b"
			f := registrytest.NewFake("r")
			f.Put("web", odd)
			c := open(t, func(o *cache.Options) {
				if !owns {
					o.Members = &busyOwner{}
				}
			}, unwatched("r", f))
			if _, err := c.Lookup(t.Context(), query("web")); err == nil || c.Registries()[0].LeftOut != 1 {
				t.Fatalf("%v, %+v; want a failure that is reported", err, c.Registries()[0])
			}
			time.Sleep(40 * time.Second)
			if s := c.Registries()[0]; s.LeftOut != want {
				t.Errorf("owns %t: %d names are reported, want %d", owns, s.LeftOut, want)
			}
		})
	}
}

func TestAWatchThatCannotReadANameKeepsWhatIsHeldAsStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Put("web", instance("a"))
		r := unwatched("r", f)
		r.Watch = true
		c := open(t, nil, r)
		c.Lookup(t.Context(), query("web"))
		synctest.Wait()
		odd := instance("a")
		odd.Endpoints[0].Address = "a b"
		f.Put("web", odd)
		synctest.Wait()
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" || !a.Stale {
			t.Errorf("%s, stale %v, %v; want the old instance, stale", ids(a), a.Stale, err)
		}
		f.Put("web", instance("b"))
		synctest.Wait()
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "b" || a.Stale {
			t.Errorf("%s, stale %v, %v; want the new one", ids(a), a.Stale, err)
		}
	})
}

func TestAConfirmationMayRenewHowLongAnAnswerIsFresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		source := registry.SourceFunc(func(_ context.Context, name string, have *registry.Record) (*registry.Record, error) {
			calls++
			if have != nil {
				return nil, &registry.NotModified{Wishes: registry.Freshness{TTL: 300 * time.Second, StaleIfError: registry.Unsaid, StaleWhileRevalidate: registry.Unsaid}}
			}
			w := registry.NoWishes
			w.TTL = 4 * time.Second // a cache in front of the registry had held the answer for long
			return &registry.Record{Key: registry.Key{Name: name}, Instances: []registry.Instance{instance("a")}, Wishes: w}, nil
		})
		c := open(t, nil, unwatched("r", source))
		for range 60 {
			if _, err := c.Lookup(t.Context(), query("web")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if calls > 3 {
			t.Errorf("%d calls in a minute, though it is fresh for five", calls)
		}
	})
}

// A listing is a registry that may list only some of its names.
type listing struct {
	registry.SourceFunc
	names []string
	err   error
}

func (l *listing) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (l *listing) List(context.Context) ([]string, error) { return l.names, l.err }

func TestAPartialListTakesNothingAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &listing{SourceFunc: sickly(nil), names: []string{"db", "web"}}
		c := open(t, nil, unwatched("r", l))
		page := func() string {
			p, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10})
			if err != nil {
				t.Fatal(err)
			}
			text := fmt.Sprint(p.Complete)
			for _, row := range p.Rows {
				text += " " + row.Name
			}
			return text
		}
		if got := page(); got != "true db web" {
			t.Errorf("complete: %s", got)
		}
		l.names, l.err = []string{"cart", "web"}, fmt.Errorf("%w: b.yaml", registry.ErrIncomplete)
		time.Sleep(time.Hour)
		if got := page(); got != "false cart db web" {
			t.Errorf("partial: %s", got)
		}
		if s := c.Registries()[0]; s.State != "degraded" || s.LeftOut != 1 {
			t.Errorf("status %+v", s)
		}
	})
}

// A followed listing can also be watched, and reports its names once it can
// list them all.
type followed struct {
	*listing
	whole chan []string
}

func (f followed) Can() registry.Capabilities {
	return registry.Capabilities{List: true, WatchList: true}
}

func (f followed) WatchList(ctx context.Context, emit func([]string)) error {
	for {
		select {
		case names := <-f.whole:
			emit(names)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func TestAWholeListFromAWatchEndsWhatWasWrongWithTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := followed{&listing{SourceFunc: sickly(nil), names: []string{"web"}, err: fmt.Errorf("%w: b.yaml", registry.ErrIncomplete)}, make(chan []string)}
		r := unwatched("r", l)
		r.Watch = true
		c := open(t, nil, r)
		if _, err := c.Names(t.Context(), &registry.NamesQuery{Limit: 10}); err != nil {
			t.Fatal(err)
		}
		if s := c.Registries()[0]; s.LeftOut != 1 {
			t.Errorf("a partial list: %+v", s)
		}
		l.whole <- []string{"cart", "web"}
		synctest.Wait()
		if s := c.Registries()[0]; s.LeftOut != 0 {
			t.Errorf("a whole list: %+v", s)
		}
	})
}

// A folding registry finds a name in any letter case, like Consul.
type folding struct{ *registrytest.Fake }

func (f folding) Can() registry.Capabilities {
	can := f.Fake.Can()
	can.FoldCase = true
	return can
}

func (f folding) Lookup(ctx context.Context, _ string, have *registry.Record) (*registry.Record, error) {
	return f.Fake.Lookup(ctx, "Web", have)
}

func TestAListProvesNothingOfANameInAnotherCase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := folding{registrytest.NewFake("r")}
		f.Put("Web", instance("a"))
		r := unwatched("r", f)
		r.Watch = true
		c := open(t, nil, r)
		synctest.Wait()
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" {
			t.Errorf("%s, %v", ids(a), err)
		}
	})
}

// A restricted listing hides names from the node.
type restricted struct {
	followed
	why error
}

func (r *restricted) Restricted() error { return r.why }

func TestAListThatHidesNamesProvesNothingAndSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &restricted{followed{&listing{SourceFunc: sickly(errors.New("hidden")), names: []string{"web"}}, make(chan []string)}, nil}
		r := unwatched("r", l)
		r.Watch = true
		c := open(t, nil, r)
		for _, why := range []error{nil, errors.New("ACLs"), fmt.Errorf("ACLs: names %w", registry.ErrWithheld), nil} {
			l.why = why
			l.whole <- []string{"web"}
			synctest.Wait()
			_, err := c.Lookup(t.Context(), query("sick"))
			s := c.Registries()[0]
			if why == nil && (!errors.Is(err, registry.ErrNotFound) || strings.Contains(string(s.Flaws), "ACLs")) {
				t.Errorf("all names are listed: %v, %+v", err, s)
			}
			if why != nil && (errors.Is(err, registry.ErrNotFound) || strings.Contains(string(s.Flaws), "ACLs") == errors.Is(why, registry.ErrWithheld)) {
				t.Errorf("names are hidden: %v, %+v", err, s)
			}
		}
	})
}

func TestADataErrorEndsWithANameThatVanishesBetweenTwoWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		odd := instance("b")
		odd.Endpoints[0].Address = "a b"
		f := each("r")
		f.Caps.List, f.Caps.WatchList, f.Caps.PushEmpty = false, false, true
		f.Put("web", instance("a"), odd)
		c := open(t, nil, watched("r", f))
		askedTwice(c, "web")
		synctest.Wait()
		f.DropWatches(errors.New("lost"))
		synctest.Wait()
		f.Vanish("web")
		before := c.Registries()[0].LeftOut
		time.Sleep(5 * time.Second)
		if after := c.Registries()[0].LeftOut; before != 1 || after != 0 {
			t.Errorf("names with data errors: %d, then %d", before, after)
		}
	})
}

// An untidy is a registry with unusable names, an unreadable record and two nameless ones, until it is mended.
type untidy struct {
	registry.SourceFunc
	mended context.Context
}

func (untidy) Can() registry.Capabilities {
	return registry.Capabilities{List: true, WatchList: true, Watch: true, WatchAll: true}
}

func (u untidy) LeftOut() (int, error) {
	if u.mended.Err() != nil {
		return 0, nil
	}
	return 2, errors.New("no name")
}

func (u untidy) List(context.Context) ([]string, error) {
	if u.mended.Err() != nil {
		return []string{"web"}, nil
	}
	return []string{"web", "a//b", "\x1b", ""}, nil
}

func (u untidy) WatchList(ctx context.Context, emit func([]string)) error {
	for _, until := range []context.Context{u.mended, ctx} {
		names, _ := u.List(ctx)
		emit(names)
		<-until.Done()
	}
	return ctx.Err()
}

func (u untidy) Watch(ctx context.Context, _ registry.Revision, _ []string, emit func(registry.Event)) error {
	emit(registry.Event{Kind: registry.EventUnreadable, Name: "db", Err: errors.New("too large")})
	for _, until := range []context.Context{u.mended, ctx} {
		emit(registry.Event{Kind: registry.EventSynced})
		<-until.Done()
	}
	return ctx.Err()
}

func TestEachBadRecordCountsUntilItIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mended, mend := context.WithCancel(t.Context())
		c := open(t, nil, cache.Registry{Name: "r", Type: "func", Kind: registry.KindService, Source: untidy{sickly(nil), mended}, Timeout: time.Second, Watch: true})
		_, _ = c.Lookup(t.Context(), query("web")) // it only starts the watch
		synctest.Wait()
		if s := c.Registries()[0]; s.LeftOut != 6 || s.State != "degraded" || s.Flaws.List()[0] != "(records): no name" {
			t.Errorf("status %+v", s)
		}
		mend()
		synctest.Wait()
		if s := c.Registries()[0]; s.LeftOut != 0 {
			t.Errorf("mended: %+v", s)
		}
	})
}
