package consul_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// plain reports whether a request reads a service without blocking. The answer
// to such a request is never streamed.
func plain(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/v1/health/service/") && !r.URL.Query().Has("index")
}

func TestStreamedChangesAreTakenAsTheyAre(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.Put(web("web-1", 80), consultest.Instance{Name: "other"})
	var plains atomic.Int64
	stream := consultest.Streaming()
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if plain(r) {
			plains.Add(1)
		}
		stream(w, r, next)
	})
	r := watch(t, open(t, to(s)), registry.Revision{}, "web")
	defer r.close()
	want := []registry.EventKind{registry.EventUpsert, registry.EventSynced}
	r.kinds(want...)
	for port := uint16(81); port < 84; port++ {
		s.Put(web("web-1", port))
		want = append(want, registry.EventUpsert)
		r.kinds(want...)
	}
	if n := plains.Load(); n != 1 {
		t.Errorf("%d reads beside the blocking queries; 1 expected, for the first list", n)
	}
	s.Remove("web-1")
	if e := r.kinds(append(want, registry.EventDelete)...)[5]; !e.Deliberate {
		t.Errorf("not deliberate: %+v", e)
	}
}

func TestStreamedAnswersThatCannotSayWhatIsWrongAreAskedAgain(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		plain  consultest.Fault // applies to the plain answers, from some moment on
		policy *consultest.Policy
		why    string
	}{
		"emptied by ACLs": {consultest.Headers(map[string]string{"X-Consul-Results-Filtered-By-ACLs": "true"}),
			&consultest.Policy{Nodes: true, Services: []string{"consul", "other"}}, "emptied by Consul's ACLs"},
		"without a leader": {consultest.Status(500, "No cluster leader"), nil, "No cluster leader"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startServer(t)
			s.Put(web("web-1", 80), consultest.Instance{Name: "other"})
			stream := consultest.Streaming()
			s.SetFault(stream)
			o := to(s)
			o.Wait = 20 * time.Millisecond
			r := watch(t, open(t, o), registry.Revision{}, "web")
			defer r.stop()
			r.kinds(registry.EventUpsert, registry.EventSynced)
			s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if plain(r) {
					c.plain(w, r, next)
					return
				}
				stream(w, r, next)
			})
			if c.policy == nil {
				fails(t, r.failure(), c.why)
				return
			}
			s.SetPolicy(c.policy)
			s.Put(web("web-1", 81))
			events := r.await("the doubt", func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventUnreadable })
			fails(t, events[len(events)-1].Err, c.why)
		})
	}
}
