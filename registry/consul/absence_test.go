package consul_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

func TestServiceThatAPolicyHidesIsNotAbsent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, why string
		policy    consultest.Policy
		nameOnly  bool
	}{
		{"no node may be read", "the service is listed, but its instances are hidden", consultest.Policy{}, true},
		{"nothing may be read", "no service is listed, not even Consul's own", consultest.Policy{Services: []string{}}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := startServer(t)
			s.Put(web("web-1", 80))
			o := to(s)
			o.Wait = 20 * time.Millisecond
			src := open(t, o)
			known := mustLookup(t, src, "web")
			r := watch(t, src, registry.Revision{}, "web")
			defer r.stop()
			r.kinds(registry.EventUpsert, registry.EventSynced)
			s.SetPolicy(&c.policy)
			s.Put(web("web-2", 80)) // moves the index forward
			for _, have := range []*registry.Record{nil, known} {
				_, err := lookup(t, src, "WEB", have)
				if up := fails(t, err, c.why); up.NameOnly != c.nameOnly {
					t.Errorf("%+v", up)
				}
			}
			if !c.nameOnly {
				fails(t, r.failure(), c.why)
				_, err := src.List(context.Background())
				fails(t, err, c.why)
				return
			}
			r.await("the doubt, told with each answer", func(all []registry.Event) bool {
				n := len(all)
				return all[n-1].Kind == registry.EventUnreadable && all[n-2].Kind == registry.EventUnreadable
			})
			s.SetPolicy(nil)
			events := r.await("the service again", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventUpsert })
			if n := len(events[len(events)-1].Record.Instances); n != 2 {
				t.Errorf("%d instances", n)
			}
			for _, e := range events {
				if e.Kind == registry.EventDelete {
					t.Errorf("it was told as gone: %s", describe(events))
				}
			}
		})
	}
}

func TestListSaysWhetherServicesAreHiddenFromTheToken(t *testing.T) {
	s := startServer(t)
	s.Put(web("web-1", 80))
	src := open(t, to(s))
	for _, hidden := range []string{"false", "true", "false"} {
		s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			w.Header().Set("X-Consul-Results-Filtered-By-ACLs", hidden) // as Consul 1.11 does
			next.ServeHTTP(w, r)
		})
		if _, err := src.List(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := src.Restricted(); (err != nil) != (hidden == "true") {
			t.Errorf("filtered: %s, and the list says %v", hidden, err)
		}
	}
}

func TestServiceWithoutATagIsSeenAgainAfterItWasHidden(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	o := to(s)
	o.Wait, o.Tags = 20*time.Millisecond, registry.Strings{"blue"}
	r := watch(t, open(t, o), registry.Revision{}, "web")
	defer r.close()
	last := func(what string, kind registry.EventKind) {
		r.await(what, func(all []registry.Event) bool { return all[len(all)-1].Kind == kind })
	}
	r.kinds(registry.EventUpsert, registry.EventSynced)
	for _, moves := range []bool{true, false} { // Consul's answer stays [], and its index may stay too
		s.SetPolicy(&consultest.Policy{})
		s.Put(web("web-1", 81))
		last("the doubt", registry.EventUnreadable)
		s.SetPolicy(nil)
		if moves {
			s.Put(web("web-1", 82))
		}
		last("the service without instances", registry.EventUpsert)
	}
}

func TestServiceThatIsRegisteredWhileItIsAskedForIsFound(t *testing.T) {
	s := startServer(t)
	src := open(t, to(s))
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path == "/v1/catalog/services" {
			s.Put(web("web-1", 80))
		}
		next.ServeHTTP(w, r)
	})
	if rec := mustLookup(t, src, "web"); len(rec.Instances) != 1 {
		t.Errorf("%+v", rec)
	}
}

func TestAbsentNamesShareAListOfServices(t *testing.T) {
	s := startServer(t)
	s.Put(consultest.Instance{Name: "gone"})
	s.Remove("gone") // from now on the index of absent names does not move
	src := open(t, to(s))
	calls := s.Calls()
	for _, name := range strings.Fields("a b c d e f g h") {
		if _, err := lookup(t, src, name, nil); !errors.Is(err, registry.ErrNotFound) {
			t.Fatalf("%s: ErrNotFound expected, found %v", name, err)
		}
	}
	if n := s.Calls() - calls; n != 9 {
		t.Errorf("%d calls for 8 names, 9 expected", n)
	}
	s.SetPolicy(&consultest.Policy{Services: []string{}})
	s.Put(web("web-1", 80))
	_, err := lookup(t, src, "web", nil)
	fails(t, err, "no service is listed") // the earlier list proves nothing
}

func TestTheLastServiceThatATokenSeesCanBeDeregistered(t *testing.T) {
	s := startServer(t)
	s.Put(web("web-1", 80))
	s.SetPolicy(&consultest.Policy{Nodes: true, Services: []string{"web"}})
	src := open(t, to(s))
	known := mustLookup(t, src, "web")
	s.Remove("web-1")
	if _, err := lookup(t, src, "web", known); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("ErrNotFound expected, found %v", err)
	}
}

func TestANameThatACacheListedTooLongIsGoneInTheEnd(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80))
	var lags atomic.Bool
	lags.Store(true)
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		w.Header().Set("Cache-Status", "edgecache; hit")
		if r.URL.Path == "/v1/catalog/services" && lags.Load() {
			w.Header().Set("X-Consul-Index", "1")
			_, _ = io.WriteString(w, `{"consul": [], "gone": []}`)
			return
		}
		next.ServeHTTP(w, r)
	})
	o := to(s)
	o.Wait = 20 * time.Millisecond
	r := watch(t, open(t, o), registry.Revision{}, "gone")
	defer r.close()
	r.await("the doubt", func(all []registry.Event) bool { return len(all) > 0 && all[0].Kind == registry.EventUnreadable })
	lags.Store(false)
	r.await("the deletion", func(all []registry.Event) bool {
		return slices.ContainsFunc(all, func(e registry.Event) bool { return e.Kind == registry.EventDelete })
	})
}
