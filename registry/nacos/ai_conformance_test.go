package nacos_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// The suite expects data errors where a remote of an MCP server gives none, so it runs
// against agents only.
func TestACatalogOfAgentsConforms(t *testing.T) {
	registrytest.Run(t, registrytest.Harness{AnyName: true, Concurrent: true, OwnIDs: true, Alive: time.Second, Open: openAgents})
}

// agents are the agents of a Nacos in memory, which answers as version 3.1 does.
type agents struct {
	requested testkit.Moment

	mu       sync.Mutex        // protects the fields below
	cards    map[string]string // by name
	fault    string            // "", refuse, garble, truncate or hang
	repaired chan struct{}     // closed when the fault ends
}

func openAgents(t testing.TB) registrytest.Upstream {
	a := &agents{cards: map[string]string{}, repaired: make(chan struct{})}
	web := httptest.NewUnstartedServer(a)
	web.Config.ErrorLog = log.New(io.Discard, "", 0)
	web.Start()
	c, err := nacos.NewCatalog(nacos.Options{
		Kind: registry.KindAgent, Address: registry.Strings{web.URL}, Transport: "http", Documents: true, Poll: 100 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	fault := func(f string) func() { return func() { a.breaks(f) } }
	return registrytest.Upstream{
		Source: c, Put: a.put, PutEmpty: func(name string) { a.put(name) }, Remove: a.remove,
		Break: fault("refuse"), Garble: fault("garble"), Truncate: fault("truncate"), Hang: fault("hang"), Repair: fault(""),
		LastRequest: a.requested.Last,
		Close: func() {
			_ = c.Close()
			a.breaks("")
			web.Close()
		},
	}
}

func (a *agents) breaks(fault string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.fault = fault
	close(a.repaired)
	a.repaired = make(chan struct{})
}

// put gives an agent a gRPC interface for each instance, because their URLs are
// nothing but address and port.
func (a *agents) put(name string, instances ...registry.Instance) {
	interfaces := []string{}
	for _, in := range instances {
		e := in.Main()
		interfaces = append(interfaces, fmt.Sprintf(`{"url":%q,"transport":"GRPC"}`, net.JoinHostPort(e.Address, strconv.Itoa(int(e.Port)))))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cards[name] = fmt.Sprintf(`{"name":%q,"version":"1","url":null,"additionalInterfaces":[%s],"registrationType":"URL","latestVersion":true}`,
		name, strings.Join(interfaces, ","))
}

func (a *agents) remove(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.cards, name)
}

func (a *agents) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.requested.Note()
	a.mu.Lock()
	fault, repaired := a.fault, a.repaired
	status, data := a.answerLocked(r)
	a.mu.Unlock()
	body := fmt.Sprintf(`{"code":%d,"message":"","data":%s}`, status/http.StatusBadRequest, data) // 0 for success
	switch fault {
	case "refuse":
		panic(http.ErrAbortHandler)
	case "garble":
		status, body = http.StatusOK, "<html>It works!</html>"
	case "truncate":
		status, body = http.StatusOK, body[:len(body)/2]
	case "hang":
		select {
		case <-repaired:
		case <-r.Context().Done():
		}
		return
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // the client may be gone
}

func (a *agents) answerLocked(r *http.Request) (status int, data string) {
	query := r.URL.Query()
	card, ok := a.cards[query.Get("agentName")]
	switch path := r.URL.Path; {
	case path == "/nacos/v3/admin/ai/a2a/list":
		number, _ := strconv.Atoi(query.Get("pageNo"))
		size, _ := strconv.Atoi(query.Get("pageSize"))
		names := slices.Sorted(maps.Keys(a.cards))
		from := min((number-1)*size, len(names))
		items := []map[string]string{}
		for _, name := range names[from:min(from+size, len(names))] {
			items = append(items, map[string]string{"name": name})
		}
		page, err := json.Marshal(map[string]any{"totalCount": len(names), "pageItems": items})
		if err != nil {
			panic(err) // only texts and numbers
		}
		return http.StatusOK, string(page)
	case ok && path == "/nacos/v3/admin/ai/a2a/version/list":
		return http.StatusOK, `[{"version":"1","updatedAt":"2026-12-01T00:00:00Z","latest":true}]`
	case ok && path == "/nacos/v3/admin/ai/a2a":
		return http.StatusOK, card
	}
	return http.StatusNotFound, `"not found"`
}
