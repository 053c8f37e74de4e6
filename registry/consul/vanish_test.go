package consul_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// removals are the ways in which web leaves the node of startWithNeighbours.
var removals = []struct {
	name       string
	remove     func(s *consultest.Server)
	deliberate bool
}{
	{"deregistered", func(s *consultest.Server) { s.Remove("web-1") }, true},
	{"with its sidecar", func(s *consultest.Server) { s.Remove("web-1"); s.Remove("web-proxy") }, true},
	{"all that the node had", func(s *consultest.Server) { s.Remove("web-1"); s.Remove("web-proxy", "db-1"); s.Remove("cart-1") }, false},
	{"first of many", func(s *consultest.Server) {
		s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(w, r)
			if strings.HasPrefix(r.URL.Path, "/v1/catalog/node/") {
				s.Remove("db-1") // after the source has looked at the node once
			}
		})
		s.Remove("web-1")
	}, false},
	{"after its node was registered anew", func(s *consultest.Server) { s.RenewNode(consultest.LocalNode); s.Remove("web-1") }, false},
}

func startWithNeighbours(t *testing.T) *consultest.Server {
	s := startServer(t)
	for _, id := range []string{"web-proxy", "db-1", "cart-1"} {
		s.Put(consultest.Instance{ID: id, Name: id})
	}
	s.Put(web("web-1", 80))
	return s
}

func TestALookupKnowsADeregistrationThatNoWatchHasSeen(t *testing.T) {
	check := func(name string, deliberate bool, remove func(*consultest.Server)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startWithNeighbours(t)
			o := to(s)
			o.Documents = true
			src := open(t, o)
			have := mustLookup(t, src, "web")
			remove(s)
			_, err := src.Lookup(t.Context(), "web", have)
			if !errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrDeleted) != deliberate {
				t.Errorf("%v, want deliberate: %t", err, deliberate)
			}
		})
	}
	for _, c := range removals {
		check(c.name, c.deliberate, c.remove)
	}
	check("by a catalog that fills up again", false, func(s *consultest.Server) {
		had := s.Index()
		s.Reset("web")
		for s.Index() <= had {
			s.Put(consultest.Instance{ID: "job", Name: "job"})
			s.Remove("job")
		}
	})
}

func TestALookupTrustsANodeThatCameWithTheServiceButNotOneThatCameAfterIt(t *testing.T) {
	t.Parallel()
	for _, renewed := range []bool{false, true} {
		s := startServer(t)
		first := web("web-1", 80)
		first.Node = "external"
		s.Put(first)
		s.Put(consultest.Instance{Name: "db", Node: first.Node})
		if renewed {
			s.RenewNode(first.Node)
		}
		o := to(s)
		o.Documents = true
		src := open(t, o)
		have := mustLookup(t, src, "web")
		s.Remove("web-1")
		if _, err := src.Lookup(t.Context(), "web", have); !errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrDeleted) == renewed {
			t.Errorf("the node was registered anew: %t; %v", renewed, err)
		}
	}
}

func TestOnlyAServiceThatLeavesANodeAloneIsDeletedDeliberately(t *testing.T) {
	for _, c := range removals {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := startWithNeighbours(t)
			r := watch(t, open(t, to(s)), registry.Revision{}, "web")
			defer r.close()
			r.kinds(registry.EventUpsert, registry.EventSynced)
			c.remove(s)
			events := r.await("delete", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventDelete })
			if e := events[len(events)-1]; e.Deliberate != c.deliberate {
				t.Errorf("deliberate: %t", e.Deliberate)
			}
		})
	}
}

func TestAnonymousReaderCannotKnowADeregistrationWhereAllIsDenied(t *testing.T) {
	t.Parallel()
	for _, token := range []string{"", "secret"} {
		s := startServer(t)
		s.SetPolicy(&consultest.Policy{Nodes: true, Default: "deny"})
		s.Put(web("web-1", 80), consultest.Instance{Name: "other"})
		o := to(s)
		o.Token = token
		r := watch(t, open(t, o), registry.Revision{}, "web")
		defer r.close()
		r.kinds(registry.EventUpsert, registry.EventSynced)
		s.Remove("web-1")
		if e := r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventDelete)[2]; e.Deliberate != (token != "") {
			t.Errorf("token %q, deliberate: %t", token, e.Deliberate)
		}
	}
}

func TestServiceThatIsRegisteredAgainAtOnceIsNotDeleted(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80), consultest.Instance{Name: "other"})
	r := watch(t, open(t, to(s)), registry.Revision{}, "web")
	defer r.close()
	r.kinds(registry.EventUpsert, registry.EventSynced)
	r.await("the blocking query", func([]registry.Event) bool { return s.Waiting() == 1 })
	calls := s.Calls()
	s.Remove("web-1")
	r.await("what follows the empty answer", func([]registry.Event) bool { return s.Calls() > calls })
	s.Put(web("web-1", 81))
	r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUpsert)
}
