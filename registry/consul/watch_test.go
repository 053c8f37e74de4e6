package consul_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

func TestDeregistrationIsADeliberateDelete(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80), consultest.Instance{Name: "other"})
	r := watch(t, open(t, to(s)), registry.Revision{}, "web")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	s.SetNode(consultest.LocalNode, consultest.Critical) // a failed node keeps its instances
	events := r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUpsert)
	if h := events[2].Record.Instances[0].Health; h != registry.HealthCritical {
		t.Errorf("health %v", h)
	}
	s.Remove("web-1")
	events = r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUpsert, registry.EventDelete)
	if !events[3].Deliberate || events[3].Revision.Order <= events[2].Record.Revision.Order {
		t.Errorf("delete %+v after %+v", events[3], events[2].Record.Revision)
	}
	// When another service vanishes, this wakes the query for a missing one.
	s.Put(consultest.Instance{Name: "db"})
	s.Remove("db")
	r.await("sign of life", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventAlive })
	s.Put(web("web-1", 81))
	r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUpsert, registry.EventDelete, registry.EventUpsert)
}

func TestServiceThatIsLostWithTheIndexIsNotDeletedDeliberately(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	o := to(s)
	o.Wait = 50 * time.Millisecond
	r := watch(t, open(t, o), registry.Revision{}, "web")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	s.Reset("web")
	events := r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventDelete, registry.EventSynced)
	if events[2].Deliberate {
		t.Errorf("deliberate: %+v", events[2])
	}
	if order, ok := events[2].Revision.Compare(events[0].Record.Revision); !ok || order <= 0 {
		t.Errorf("delete at %+v after %+v", events[2].Revision, events[0].Record.Revision)
	}
}

func TestAnswersThatRepeatAreSignsOfLife(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	o := to(s)
	o.Wait = 10 * time.Millisecond
	r := watch(t, open(t, o), registry.Revision{}, "web")
	defer r.close()
	events := r.await("three signs of life", func(all []registry.Event) bool { return len(all) >= 5 })
	for _, e := range events[2:] {
		if e.Kind != registry.EventAlive {
			t.Errorf("signs of life expected after the list: %s", describe(events))
		}
	}
}

func TestServerThatNeverBlocksIsNotAskedInALoop(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	s.SetFault(neverBlocks)
	began := time.Now()
	r := watch(t, open(t, to(s)), registry.Revision{}, "web")
	r.await("seven events", func(all []registry.Event) bool { return len(all) >= 7 })
	r.close()
	// Two queries at once, and then one every 200 ms: a slow machine only makes
	// fewer of them.
	if most := 2 + 1 + int64(time.Since(began)/(200*time.Millisecond)); s.Calls() > most {
		t.Errorf("%d calls, at most %d expected", s.Calls(), most)
	}
}

func TestRateBoundsAllWatchesTogether(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	o := to(s)
	o.Rate = 20
	began := time.Now()
	names := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n", "o"}
	r := watch(t, open(t, o), registry.Revision{}, names...)
	r.kinds(registry.EventSynced)
	testkit.Until(t, "each name has a query that waits", func() bool { return s.Waiting() >= int64(len(names)) })
	r.close()
	if most := 20 + 1 + int64(20*time.Since(began).Seconds()); s.Calls() > most {
		t.Errorf("%d calls, at most %d expected", s.Calls(), most)
	}
}

func TestWatchEndsWithTheErrorOfItsServer(t *testing.T) {
	for name, begin := range map[string]func(*consultest.Server){
		"killed":         (*consultest.Server).Stop,
		"without leader": func(s *consultest.Server) { s.SetFault(consultest.Status(500, "No cluster leader")) },
		"garbage":        func(s *consultest.Server) { s.SetFault(consultest.Garbage("<html>")) },
		"hung":           func(s *consultest.Server) { s.SetFault(consultest.Hang()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t)
			s.Put(web("web-1", 80))
			o := to(s)
			o.Wait = 20 * time.Millisecond
			r := watch(t, open(t, o), registry.Revision{}, "web")
			r.kinds(registry.EventUpsert, registry.EventSynced)
			begin(s)
			up := fails(t, r.failure(), "")
			if up.Timeout != (name == "hung") {
				t.Errorf("timeout %t: %v", up.Timeout, up)
			}
			r.kinds(registry.EventUpsert, registry.EventSynced) // no further events
		})
	}
}

func TestServiceThatCannotBeReadLeavesTheOtherWatchesAlone(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80), consultest.Instance{Name: "db", Port: 5432})
	r := watch(t, open(t, to(s)), registry.Revision{}, "web", "db")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventUpsert, registry.EventSynced)
	last := func(kind registry.EventKind, name string) registry.Event {
		t.Helper()
		events := r.await(fmt.Sprintf("kind %d of %s", kind, name), func(all []registry.Event) bool {
			e := all[len(all)-1]
			return e.Kind == kind && e.Name == name
		})
		return events[len(events)-1]
	}
	bad := web("web-1", 80)
	bad.Address = "10.0.0.1,10.0.0.2"
	s.Put(bad)
	if e := last(registry.EventUnreadable, "web"); e.Err == nil {
		t.Errorf("no reason is given")
	}
	s.Put(consultest.Instance{Name: "db", Port: 5433})
	last(registry.EventUpsert, "db")
	s.Put(web("web-1", 81))
	last(registry.EventUpsert, "web")
}

func TestResetIsNoticedThatHappenedWhileNobodyWatched(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{true, false} { // whether the caller passes the revision that it has
		s := startServer(t)
		for port := uint16(80); port < 90; port++ {
			s.Put(web("web-1", port))
		}
		src := open(t, to(s))
		r := watch(t, src, registry.Revision{}, "web")
		old := r.kinds(registry.EventUpsert, registry.EventSynced)[0].Record.Revision
		s.Stop()
		fails(t, r.failure(), "")
		s.Reset()
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
		from := registry.Revision{}
		if known {
			from, src = old, open(t, to(s))
		}
		r = watch(t, src, from, "web")
		rec := r.kinds(registry.EventUpsert, registry.EventSynced)[0].Record
		if order, ok := rec.Revision.Compare(old); !ok || order <= 0 {
			t.Errorf("revision %+v after %+v", rec.Revision, old)
		}
		r.close()
	}
}

func TestLaggingServerDoesNotRewindAWatch(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	lag := s.Lagging()
	s.Put(web("web-1", 81))
	o := to(s)
	o.Wait = 20 * time.Millisecond
	r := watch(t, open(t, o), registry.Revision{}, "web")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	s.SetFault(lag)
	calls := s.Calls()
	r.await("signs of life", func(all []registry.Event) bool { return s.Calls() > calls+5 })
	r.kinds(registry.EventUpsert, registry.EventSynced)
}

func TestListWatchShowsNamesOnlyWhenTheyChange(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	o := to(s)
	o.Wait = 50 * time.Millisecond
	src := open(t, o)
	lists, ended := make(chan []string, 100), make(chan error, 1)
	ctx, stop := context.WithCancel(context.Background())
	go func() { ended <- src.WatchList(ctx, func(names []string) { lists <- names }) }()
	next := func(want ...string) {
		t.Helper()
		for {
			select {
			case names := <-lists:
				if names == nil {
					continue
				}
				if !slices.Equal(names, want) {
					t.Errorf("list %q expected, found %q", want, names)
				}
			case <-time.After(deadline):
				t.Errorf("list %q: not seen", want)
			}
			return
		}
	}
	next("consul", "web")
	s.Put(consultest.Instance{Name: "db"})
	next("consul", "db", "web")
	s.Put(web("web-1", 81)) // changes the index of the list, but not the list
	if names := <-lists; names != nil {
		t.Errorf("list %q without a change", names)
	}
	s.Reset("db")
	next("consul", "web")
	s.RemoveService("web")
	next("consul")
	stop()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}

// Consul reads the answer to a plain request at once, and that to a blocking query
// when it ends.
func TestAWatchDatesAPlainRequestFromItsStartAndABlockingQueryFromItsEnd(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	var plain testkit.Moment
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if !r.URL.Query().Has("index") {
			plain.Note()
		}
		next.ServeHTTP(w, r)
	})
	source := open(t, to(s))
	ctx, cancel := context.WithCancel(t.Context())
	ctx, meter := registry.MeterAge(ctx)
	dates := make(chan time.Time, 2)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		defer close(dates)
		_ = source.Watch(ctx, registry.Revision{}, []string{"web"}, func(ev registry.Event) {
			if e := meter.Of(ev); ev.Kind == registry.EventUpsert {
				dates <- e.Asked
			}
		})
	})
	if first := <-dates; first.IsZero() || first.After(plain.Last()) {
		t.Errorf("the first state is dated %v, and its request came at %v", first, plain.Last())
	}
	testkit.Until(t, "a blocking query", func() bool { return s.Waiting() > 0 })
	changed := time.Now()
	s.Put(web("web-1", 81))
	if second := <-dates; second.Before(changed) {
		t.Errorf("the change is dated %v, before it was made at %v", second, changed)
	}
}

// neverBlocks stands for a Consul in which something changes all the time.
func neverBlocks(w http.ResponseWriter, r *http.Request, next http.Handler) {
	r.URL.RawQuery = ""
	next.ServeHTTP(w, r)
}

func TestAListThatNobodyWaitsForIsReadOnceASecond(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.SetFault(neverBlocks)
	ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
	defer cancel()
	began := time.Now()
	_ = open(t, to(s)).WatchList(ctx, func([]string) {})
	if most := 2 + int64(time.Since(began)/time.Second); s.Calls() > most {
		t.Errorf("%d calls, at most %d expected", s.Calls(), most)
	}
}
