package e2e_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// crowd sends n requests for a URL at the same time, and counts the answers by
// their status.
func crowd(t *testing.T, n int, url string) map[int]int {
	t.Helper()
	var mu sync.Mutex // protects statuses
	statuses := map[int]int{}
	var callers sync.WaitGroup
	begin := make(chan struct{})
	for range n {
		callers.Go(func() {
			<-begin
			a, err := try(http.MethodGet, url, "")
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				t.Error(err)
				return
			}
			statuses[a.status]++
		})
	}
	close(begin)
	callers.Wait()
	return statuses
}

// A gate counts the requests to Consul by their path, and the blocking queries of a
// watch separately, in followers. It delays the first lookup of a service, and holds
// further ones until open is closed.
type gate struct {
	open chan struct{}

	mu                 sync.Mutex // protects the fields below
	lookups, followers map[string]int
}

func (g *gate) pass(w http.ResponseWriter, r *http.Request, next http.Handler) {
	ofService := strings.HasPrefix(r.URL.Path, "/v1/health/service/")
	switch query := r.URL.Query(); {
	case query.Has("consistent"): // with this a node checks a quiet registry, whatever its clients do
	case query.Has("index"):
		g.add(g.followers, r.URL.Path)
	case g.add(g.lookups, r.URL.Path) == 1 && ofService:
		<-time.After(2 * time.Second) // the registry is slow
	case ofService:
		select {
		case <-g.open:
		case <-r.Context().Done():
		}
	}
	next.ServeHTTP(w, r)
}

func (g *gate) add(to map[string]int, path string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	to[path]++
	return to[path]
}

func TestAThousandFirstLookupsAreOneCall(t *testing.T) {
	t.Parallel()
	const callers = 1000
	c := consultest.New("127.0.0.1:0")
	c.Put(consultest.Instance{ID: "web-1", Name: "web", Address: "10.0.0.1", Port: 80})
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	g := &gate{open: make(chan struct{}), lookups: map[string]int{}, followers: map[string]int{}}
	config := loopback + `cache: {ttl: 10m, negative_ttl: 10m}
registries:
  - {name: consul, type: consul, address: ["` + c.URL() + `"], timeout: 10m, services: ["web", "ghost"], warm: watched}
`
	c.SetFault(g.pass)
	n := start(t, config, "--set", "http.timeout=1m", "--set", "http.limits.read=1m")
	testkit.Eventually(t, "the first list of names ended", func() error {
		if g.count(g.lookups, "/v1/catalog/services") == 0 || n.metric(`edgecache_cache_flights`) > 0 {
			return fmt.Errorf("not yet")
		}
		return nil
	})

	if got := crowd(t, callers, n.data+"/v1/services/web"); got[200] != callers {
		t.Errorf("statuses %v, want %d times 200", got, callers)
	}
	// A caller that is late makes a second call. While that is held, no stall causes a third.
	if n := g.count(g.lookups, "/v1/health/service/web"); n > 2 {
		t.Errorf("%d calls for web, want one, and one for callers that are late", n)
	}
	close(g.open)
	testkit.Eventually(t, "one watch follows web", func() error {
		n.get("/v1/services/web") // a client comes back
		if live := n.metric("edgecache_cache_watches"); live != 1 || g.count(g.followers, "/v1/health/service/web") == 0 {
			return fmt.Errorf("%v watches", live)
		}
		return nil
	})
	if got := crowd(t, callers, n.data+"/v1/services/ghost"); got[404] != callers {
		t.Errorf("statuses of a name that does not exist %v, want %d times 404", got, callers)
	}
	if n := g.count(g.lookups, "/v1/health/service/ghost"); n > 1 {
		t.Errorf("%d calls for a name that does not exist, want at most one", n)
	}
	if f := g.count(g.followers, "/v1/health/service/ghost"); f != 0 {
		t.Errorf("a name that does not exist is watched: %d calls", f)
	}
}

func (g *gate) count(of map[string]int, path string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return of[path]
}

// If a registry has no list of names, a node has to ask it for each name.
func TestAThousandLookupsOfNothingAreOneCall(t *testing.T) {
	t.Parallel()
	const callers = 1000
	u := newUpstream(t)
	u.setFault(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(2 * time.Second) // the registry is slow
		u.answer(w, r)
	})
	n := start(t, loopback+`cache: {negative_ttl: 10m}
registries: [{name: catalog, type: httpjson, address: "`+u.URL+`", path: "/s/{name}", timeout: 1m}]
`, "--set", "http.timeout=1m", "--set", "http.limits.read=1m")
	if got := crowd(t, callers, n.data+"/v1/services/ghost"); got[404] != callers || u.count("/s/ghost") != 1 {
		t.Errorf("statuses %v after %d calls, want %d times 404 after one", got, u.count("/s/ghost"), callers)
	}
	a := n.get("/v1/services/ghost")
	if a.status != 404 || !a.detail("negative") || u.count("/s/ghost") != 1 {
		t.Errorf("%v after %d calls, want a negative answer without another", a, u.count("/s/ghost"))
	}
	u.set("ghost", "ghost-1")
	u.setFault(nil)
	n.invalidates(object{"services": []object{{"name": "ghost"}}})
	n.awaits("the name is found", "/v1/services/ghost", func(a *answer) bool { return a.ids() == "ghost-1" })
	if got := crowd(t, callers, n.data+"/v1/services/ghost"); got[200] != callers {
		t.Errorf("statuses %v, want %d times 200", got, callers)
	}
}

func TestANegativeAnswerEnds(t *testing.T) {
	t.Parallel()
	u := newUpstream(t)
	n := start(t, loopback+quick+`registries: [{name: catalog, type: httpjson, address: "`+u.URL+`", path: "/s/{name}"}]`+"\n")
	n.awaits("the name is unknown", "/v1/services/ghost", func(a *answer) bool { return a.status == 404 && a.detail("negative") })
	u.set("ghost", "ghost-1")
	n.awaits("the negative answer has passed", "/v1/services/ghost", func(a *answer) bool { return a.ids() == "ghost-1" })
}
