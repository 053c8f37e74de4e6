package consul_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// load counts blocking queries as an agent does: a query that its client has
// given up counts until the end of its wait.
type load struct{ now, most atomic.Int64 }

func (l *load) fault(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if !r.URL.Query().Has("index") {
		next.ServeHTTP(w, r)
		return
	}
	wait, _ := time.ParseDuration(r.URL.Query().Get("wait"))
	ends := time.Now().Add(wait)
	for n, most := l.now.Add(1), l.most.Load(); n > most && !l.most.CompareAndSwap(most, n); {
		most = l.most.Load()
	}
	answered := &ending{w, sync.OnceFunc(func() { l.now.Add(-1) })}
	defer func() {
		if r.Context().Err() != nil {
			time.AfterFunc(time.Until(ends), answered.end)
			return
		}
		answered.end()
	}()
	next.ServeHTTP(answered, r)
}

// An ending calls end before the client can know that the query is answered.
type ending struct {
	http.ResponseWriter
	end func()
}

func (e *ending) Write(p []byte) (int, error) {
	e.end()
	return e.ResponseWriter.Write(p)
}

// follow starts a watch of n services.
func follow(t testing.TB, s *consultest.Server, src *consul.Source, n int) []*recorder {
	t.Helper()
	var all []*recorder
	for i := range n {
		name := fmt.Sprintf("s%d", i)
		s.Put(consultest.Instance{Name: name, Port: 80})
		all = append(all, watch(t, src, registry.Revision{}, name))
	}
	for _, r := range all {
		r.await("the first list", func(all []registry.Event) bool { return len(all) > 1 })
	}
	return all
}

func TestQueriesThatAreGivenUpKeepTheirPlace(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	var l load
	s.SetFault(l.fault)
	o := to(s)
	o.Wait = 2 * time.Second
	first, second := open(t, o), open(t, o) // the second source keeps the agent in the table when the first is closed
	for range 4 {
		all := follow(t, s, first, 20)
		testkit.Until(t, "a blocking query", func() bool { return s.Waiting() > 0 })
		for _, r := range all {
			r.close()
		}
	}
	all := follow(t, s, second, 20)
	s.Put(consultest.Instance{Name: "s7", Port: 81})
	all[7].await("the change", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventUpsert })
	for _, r := range all {
		r.close()
	}
	// The places that there are at first, which are half of all.
	if most := l.most.Load(); most > 33 {
		t.Errorf("%d blocking queries at a time, as the agent counts; at most 33 expected", most)
	}
}

func TestAWatchPollsWhileQueriesThatWereGivenUpHoldThePlaces(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	src := open(t, to(s))
	consul.HoldPlaces(src)
	r := follow(t, s, src, 1)[0]
	defer r.close()
	s.Put(consultest.Instance{Name: "s0", Port: 81})
	r.await("the change", func(all []registry.Event) bool {
		return slices.ContainsFunc(all[2:], func(e registry.Event) bool { return e.Kind == registry.EventUpsert })
	})
}

func TestBlockingBoundsTheWatchesOfASource(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	s := startServer(t)
	var l load
	s.SetFault(withoutDump(l.fault))
	o := to(s)
	o.Blocking = 3
	all := follow(t, s, open(t, o), 9)
	for i, r := range all {
		s.Put(consultest.Instance{Name: fmt.Sprintf("s%d", i), Port: 81})
		r.await("the change", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventUpsert && len(all) > 2 })
	}
	if most := l.most.Load(); most != 3 {
		t.Errorf("%d blocking queries at a time; 3 expected", most)
	}
	for _, r := range all {
		r.close()
	}
}

func TestNeighborsLeaveASourceFewerWatches(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	s := startServer(t)
	var l load
	s.SetFault(withoutDump(l.fault))
	o := to(s)
	o.Neighbors = func() int { return 17 } // which leave it 10 connections
	all := follow(t, s, open(t, o), 12)
	for i, r := range all {
		s.Put(consultest.Instance{Name: fmt.Sprintf("s%d", i), Port: 81})
		r.await("the change", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventUpsert && len(all) > 2 })
	}
	if most := l.most.Load(); most > 6 {
		t.Errorf("%d blocking queries at a time; at most 6 expected", most)
	}
	for _, r := range all {
		r.close()
	}
}

func TestLookupsAreNotBehindWatches(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.SetFault(withoutDump(consultest.Delay(0)))
	src := open(t, to(s))
	all := follow(t, s, src, 80)
	testkit.Until(t, "as many blocking queries as may be", func() bool { return s.Waiting() >= 33 })
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path != "/v1/health/service/s1" {
			<-r.Context().Done() // from now on watches get no answers
			return
		}
		next.ServeHTTP(w, r)
	})
	for range 30 {
		mustLookup(t, src, "s1")
	}
	for _, r := range all {
		select {
		case err := <-r.ended:
			t.Fatalf("the lookups waited until a watch gave up: %v", err)
		default:
			r.close()
		}
	}
}

func TestLookupThatFindsNoPlaceSaysNothingOfTheRegistry(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.SetFault(consultest.Hang())
	src := open(t, to(s))
	ctx, cancel := context.WithCancel(context.Background())
	calls := s.Calls()
	var hung sync.WaitGroup
	for range 24 {
		hung.Go(func() { _, _ = src.Lookup(ctx, "web", nil) })
	}
	testkit.Until(t, "all places for lookups in use", func() bool { return s.Calls() == calls+24 })
	short, end := context.WithTimeout(ctx, 20*time.Millisecond)
	defer end()
	_, err := src.Lookup(short, "web", nil)
	if up := fails(t, err, "too many queries"); !up.Harmless || !up.Timeout {
		t.Errorf("%+v", up)
	}
	cancel()
	hung.Wait()
}
