package consul_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

func TestOnlyAServiceThatLeavesANodeAloneIsDeletedDeliberately(t *testing.T) {
	for _, c := range []struct {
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
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t)
			s.Put(web("web-1", 80))
			for _, id := range []string{"web-proxy", "db-1", "cart-1"} {
				s.Put(consultest.Instance{ID: id, Name: id})
			}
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
