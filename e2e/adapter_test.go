package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A polledRegistry is a registry for the echo adapter in
// plugins/testdata/adapter. It has a log of changes, so that each poll goes on
// where the last one ended.
type polledRegistry struct {
	url string

	mu      sync.Mutex        // protects the fields below
	now     map[string]string // JSON by name
	log     []string          // names in the order of their changes
	begun   int               // number of polls without a cursor
	lookups int
}

func newPolledRegistry(t *testing.T) *polledRegistry {
	t.Helper()
	p := &polledRegistry{now: map[string]string{}}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// put makes an instance with this id the only one of a service.
func (p *polledRegistry) put(name, id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now[name] = text(object{"name": name, "instances": []object{{"id": id, "address": "10.0.0.1", "port": 80}}})
	p.log = append(p.log, name)
}

func (p *polledRegistry) counts() (begun, lookups int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.begun, p.lookups
}

// ServeHTTP answers in the form that echo.c expects.
func (p *polledRegistry) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if name, ok := strings.CutPrefix(r.URL.Path, "/s/"); ok {
		p.lookups++
		if p.now[name] == "" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprint(w, p.now[name])
		return
	}
	if r.URL.Path == "/names" {
		for name := range p.now {
			fmt.Fprintln(w, name)
		}
		return
	}
	from, err := strconv.Atoi(r.URL.Query().Get("from"))
	if err != nil {
		p.begun++
		for name, record := range p.now {
			fmt.Fprintf(w, "U %s %s\n", name, record)
		}
	} else {
		for _, name := range p.log[from:] {
			fmt.Fprintf(w, "U %s %s\n", name, p.now[name])
		}
	}
	fmt.Fprintf(w, "C %d\nW 100\n", len(p.log))
}

// has waits until the node's answer for a service is fresh, and has an instance
// with this id only.
func (n *node) has(name, id string) {
	n.t.Helper()
	n.awaits(name+" is "+id, "/v1/services/"+name, func(a *answer) bool { return a.status == http.StatusOK && !a.Stale && a.ids() == id })
}

// requests returns how many requests the node's adapter has made.
func (n *node) requests() uint64 {
	n.t.Helper()
	a, err := try(http.MethodGet, n.admin+"/v1/plugins", "")
	if err != nil {
		n.t.Fatal(err)
	}
	var s struct {
		Plugins []struct {
			Kind     string
			Requests uint64
		}
	}
	if err := json.Unmarshal(a.body, &s); err != nil || len(s.Plugins) != 1 || s.Plugins[0].Kind != "adapter" {
		n.t.Fatalf("%v: %v", a, err)
	}
	return s.Plugins[0].Requests
}

// poller waits until one node has polled several times while all others have
// not polled at all. It returns the index of this node.
func poller(t *testing.T, all []*node) (at int) {
	t.Helper()
	const times = 5
	before := make([]uint64, len(all))
	testkit.Eventually(t, "one node polls", func() error {
		most, idle := uint64(0), 0
		for i, n := range all {
			made := n.requests() - before[i]
			if made > most {
				at, most = i, made
			}
			if made == 0 {
				idle++
			}
		}
		if most >= times && idle == len(all)-1 {
			return nil
		}
		if most >= times { // other nodes polled as well, so the counts begin anew
			for i, n := range all {
				before[i] = n.requests()
			}
		}
		return fmt.Errorf("%d requests by one, none by %d", most, idle)
	})
	return at
}

func TestAnAdapterPollsOnOneNodeAndAnotherTakesOver(t *testing.T) {
	t.Parallel()
	p := newPolledRegistry(t)
	p.put("web", "one")
	module, err := filepath.Abs("../plugins/testdata/adapter/echo.wasm")
	if err != nil {
		t.Fatal(err)
	}
	all := startNodes(t, 3, fmt.Sprintf("registries: [{name: echo, type: wasm, plugin: %q, config: {url: %q}, allow: [%q], poll: 100ms, ttl: 10m, rate: 0}]\n", module, p.url, p.url))
	for _, n := range all {
		n.has("web", "one")
	}
	owner := poller(t, all)
	// On a busy machine a node may give up waiting for the owner, and ask the registry.
	changes := 0
	testkit.Eventually(t, "a change that comes with its record needs no lookup", func() error {
		changes++
		id := fmt.Sprint("two-", changes)
		_, before := p.counts()
		p.put("web", id)
		for _, n := range all {
			n.has("web", id)
		}
		if _, after := p.counts(); after != before {
			return fmt.Errorf("%d lookups", after-before)
		}
		return nil
	})
	begun, _ := p.counts()
	all[owner].Kill()
	left := append(append([]*node{}, all[:owner]...), all[owner+1:]...)
	p.put("web", "three") // while no node polls
	p.put("new", "one")
	for _, n := range left {
		n.has("web", "three")
		n.has("new", "one")
	}
	poller(t, left)
	if after, _ := p.counts(); after == begun {
		t.Error("the next owner did not begin anew")
	}
	p.put("web", "four")
	for _, n := range left {
		n.has("web", "four")
	}
}
