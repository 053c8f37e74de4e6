package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

// Other HTTP caches have failed in these situations. They share one cluster, and each has
// paths of its own at the origin.
func TestMirrorsOfThreeNodes(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	broker, err := kafkatest.InMemory(t.TempDir(), kfake.SeedTopics(1, "changes"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Kill)
	m := startMirrors(t, 3, object{"feeds": []object{{"name": "changes", "type": "kafka", "address": broker.Address, "topic": "changes", "registry": passing, "selects": "url"}}})
	for _, situation := range []struct {
		name string
		play func(*testing.T)
	}{
		{"a feed purges on all nodes", func(t *testing.T) { m.purgeByAFeed(t, broker.Address) }},
		{"clients of a private response do not wait in line", m.privateResponsesComeSideBySide},
		{"each client gets its own cookie", m.cookiesStayApart},
		{"each credential gets its own entry", m.credentialsStayApart},
		{"a header of forward in Vary is heeded", m.varyIsHeeded},
		{"all spellings of Accept-Encoding share two entries", m.encodingsShareEntries},
		{"a redirect without a TTL is not repeated", m.redirectsAreNotStored},
		{"links lead to the host that the mirror sets", m.linksFollowHost},
		{"a request cannot choose another origin", m.theOriginIsFixed},
		{"failing URLs do not shut out the others", m.failingURLsHarmNoOthers},
		{"half a body is neither stored nor passed off as whole", m.halfABodyIsAnError},
		{"a large body streams through", m.largeBodiesStream},
		{"a write through any node is read on every node", m.writesAreReadEverywhere},
		{"a purge reaches all variants on all nodes", m.purgesReachEverything},
		{"a purge leaves nothing to serve in an outage", m.purgesLeaveNoTwin},
		{"a node that missed a purge does not serve the entry", m.aDeadNodeCatchesUp},
		{"nodes that restart in an outage serve what they had", m.entriesSurviveACrash},
		{"headers reach the origin through the owner and the parent", func(t *testing.T) { m.addLeaf(); m.headersTravel(t) }},
		{"no user gets the response of another, also at a leaf", func(t *testing.T) { shareMirrors(t, m) }},
	} {
		t.Run(situation.name, situation.play)
	}
}

// A page is a path of the origin. Its body has a version and the header Accept.
type page struct {
	version, calls atomic.Int64
	failing        atomic.Bool
}

// page adds a page whose responses have these names and values of headers.
func (m *mirrored) page(pattern string, pairs ...string) *page {
	p := &page{}
	m.origin.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if p.calls.Add(1); p.failing.Load() {
			http.Error(w, "out of order", http.StatusServiceUnavailable)
			return
		}
		for name, values := range headerOf(pairs...) {
			w.Header()[name] = values
		}
		fmt.Fprint(w, p.body(r.Header.Get("Accept")))
	})
	return p
}

func (p *page) body(accept string) string { return fmt.Sprint("version ", p.version.Load(), accept) }

// atOnce runs so many clients, each at its node.
func (m *mirrored) atOnce(clients int, client func(n *mirrorNode, user string)) {
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() { client(m.nodes[i%len(m.nodes)], fmt.Sprint("user-", i)) })
	}
	all.Wait()
}

// Only a request that passes has X-Forwarded-For, and the origin holds those until many are there.
func (m *mirrored) privateResponsesComeSideBySide(t *testing.T) {
	const clients = 30
	var passed atomic.Int64
	crowded := make(chan struct{})
	m.origin.HandleFunc("/private", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Forwarded-For") != "" {
			if passed.Add(1) == clients/3 {
				close(crowded)
			}
			select {
			case <-crowded:
			case <-r.Context().Done():
				return
			}
		}
		w.Header().Set("Cache-Control", "private, max-age=3600")
		fmt.Fprint(w, r.Header.Get("X-Request"))
	})
	m.atOnce(clients, func(n *mirrorNode, user string) {
		if got := m.read(n.url(passing, "/private"), "X-Request", user); got.body != user {
			t.Errorf("%s got %v", user, got)
		}
	})
}

func (m *mirrored) cookiesStayApart(t *testing.T) {
	m.origin.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Set-Cookie", "session="+r.Header.Get("X-Request"))
	})
	m.atOnce(30, func(n *mirrorNode, user string) {
		if got := m.read(n.url(passing, "/login"), "X-Request", user); got.header.Get("Set-Cookie") != "session="+user {
			t.Errorf("%s got %v", user, got)
		}
	})
}

func (m *mirrored) credentialsStayApart(t *testing.T) {
	const clients = 12
	var calls atomic.Int64
	m.origin.HandleFunc("/me", func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		w.Header().Set("Cache-Control", "public, max-age=3600")
		fmt.Fprint(w, r.Header.Get("Authorization"), r.Header.Get("Cookie"))
	})
	ask := func(mirror string) int64 {
		before := calls.Load()
		m.atOnce(clients, func(n *mirrorNode, user string) {
			for _, name := range []string{"Authorization", "Cookie"} {
				if got := m.read(n.url(mirror, "/me"), name, "secret-of-"+user); got.body != "secret-of-"+user {
					t.Errorf("%s of %s at %s: %v", name, user, mirror, got)
				}
			}
		})
		return calls.Load() - before
	}
	testkit.Until(t, "separate entries answer without the origin", func() bool { return ask(separate) == 0 || t.Failed() })
	for range 2 {
		if got := ask(passing); got != 2*clients {
			t.Errorf("%d of %d requests with credentials have passed", got, 2*clients)
		}
	}
	if entries := string(m.nodes[0].ask(http.MethodGet, "/v1/entries?registry="+separate, "").body); !strings.Contains(entries, `"me#`) || telltale.MatchString(entries) {
		t.Errorf("want the entries without their credentials: %s", entries)
	}
}

func (m *mirrored) varyIsHeeded(t *testing.T) {
	m.origin.HandleFunc("/greeting", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Vary", "X-Trace")
		fmt.Fprint(w, "hello in ", r.Header.Get("X-Trace"))
	})
	for range 2 {
		m.everywhere(t, "/greeting", "hello in de", "X-Trace", "de")
		m.everywhere(t, "/greeting", "hello in ")
		m.everywhere(t, "/greeting", "hello in fr", "X-Trace", "fr")
	}
}

func (m *mirrored) encodingsShareEntries(t *testing.T) {
	m.origin.HandleFunc("/packed", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Vary", "Accept-Encoding")
		body := "the text"
		if r.Header.Get("Accept-Encoding") == "gzip" {
			w.Header().Set("Content-Encoding", "gzip")
			body = packed(body)
		}
		_, _ = io.WriteString(w, body) // the node may have left
	})
	n := m.nodes[0]
	m.read(n.url(passing, "/packed"), "Accept-Encoding", "gzip")
	for spelling, want := range map[string]string{"gzip": "gzip", "deflate,gzip": "gzip", "br, GZIP;q=0.5": "gzip", "gzip;q=0": "", "identity": "", "br": ""} {
		if got := m.read(n.url(passing, "/packed"), "Accept-Encoding", spelling); got.body != "the text" || got.header.Get("Content-Encoding") != want {
			t.Errorf("Accept-Encoding: %s: %v", spelling, got)
		}
	}
	if entries := string(n.ask(http.MethodGet, "/v1/entries", "").body); strings.Count(entries, `"packed#`) != 2 {
		t.Errorf("want two entries: %s", entries)
	}
}

func (m *mirrored) headersTravel(t *testing.T) {
	var failing atomic.Bool
	m.origin.HandleFunc("/tenants/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		if failing.Load() || r.Header.Get("X-Request") == "" {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, r.Header.Get("X-Customer"), r.Header.Get("X-Request"))
	})
	for i := range 3 * len(m.nodes) { // each node begins, for names of several owners
		target, request := fmt.Sprint("/tenants/", i), fmt.Sprint(i)
		for _, customer := range []string{"a", "b"} {
			got := m.read(m.nodes[i%len(m.nodes)].url(passing, target), "X-Customer", customer, "X-Request", request)
			if got.body != customer+request || strings.Contains(got.header.Get("Cache-Status"), "bypass") {
				t.Errorf("%s for %s: %v", target, customer, got)
			}
		}
	}
	failing.Store(true)
	testkit.Until(t, "all nodes have the copy of a customer", func() bool {
		return !slices.ContainsFunc(m.nodes, func(n *mirrorNode) bool { return m.read(n.url(passing, "/tenants/0"), "X-Customer", "b").body != "b0" })
	})
}

func (m *mirrored) redirectsAreNotStored(t *testing.T) {
	var signature atomic.Int64
	m.origin.HandleFunc("/blob", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, fmt.Sprint("/signed?s=", signature.Add(1)), http.StatusTemporaryRedirect)
	})
	seen := map[string]bool{"": true}
	for i := range 6 {
		got := m.read(m.nodes[i%len(m.nodes)].url(passing, "/blob"))
		if got.status != http.StatusTemporaryRedirect || seen[got.header.Get("Location")] {
			t.Errorf("want a new redirect: %v", got)
		}
		seen[got.header.Get("Location")] = true
	}
}

func (m *mirrored) linksFollowHost(t *testing.T) {
	m.origin.HandleFunc("/link", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host, r.Header.Get("X-Forwarded-Host")) })
	for mirror, want := range map[string]string{passing: m.origin.address, delegated: "mirror.example"} {
		if got := m.read(m.nodes[0].url(mirror, "/link"), append(admission(mirror), "X-Forwarded-Host", "other.example")...); got.body != want+"other.example" {
			t.Errorf("%s, behind a proxy: %v", mirror, got)
		}
		if got := m.read(m.nodes[0].url(mirror, "/link"), admission(mirror)...); got.body != want {
			t.Errorf("%s: %v, want %s", mirror, got, want)
		}
	}
}
