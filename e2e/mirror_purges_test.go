package e2e_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
)

var variants = []string{"text/html", "application/json"}

// holds reads both variants of a page on all nodes, until none of them asks the origin.
func (m *mirrored) holds(t *testing.T, target string, p *page) {
	t.Helper()
	testkit.Until(t, "all nodes hold "+target, func() bool {
		calls := p.calls.Load()
		for _, accept := range variants {
			m.everywhere(t, target, p.body(accept), "Accept", accept)
		}
		return p.calls.Load() == calls
	})
}

func (m *mirrored) purgeByAFeed(t *testing.T, broker string) {
	writer, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.DefaultProduceTopic("changes"))
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	p := m.page("/announced", "Cache-Control", "max-age=3600")
	for range 2 { // the first change may come with the start of the feed
		m.holds(t, "/announced", p)
		p.version.Add(1)
		if err := writer.ProduceSync(t.Context(), &kgo.Record{Key: []byte("/announced")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for _, n := range m.nodes {
			for _, accept := range variants {
				testkit.Until(t, "the change arrives", func() bool { return m.read(n.url(passing, "/announced"), "Accept", accept).body == p.body(accept) })
			}
		}
	}
	for _, n := range m.nodes { // a feed that understands nothing shortens all TTLs, which also brings the change
		if f, err := n.feed(); err != nil || f.Skipped > 0 {
			t.Errorf("the feed is %+v, %v", f, err)
		}
	}
}

// A write changes its URL, what its Location names, and the prefix of its rule.
func (m *mirrored) writesAreReadEverywhere(t *testing.T) {
	var version atomic.Int64
	for _, path := range []string{"/subjects", "/subjects/a/versions", "/orders", "/orders/1"} {
		m.origin.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				version.Add(1)
				w.Header().Set("Location", "/orders/1")
			}
			w.Header().Set("Cache-Control", "max-age=3600")
			fmt.Fprint(w, version.Load())
		})
	}
	for written, other := range map[string]string{"/subjects/a/versions": "/subjects", "/orders": "/orders/1"} {
		for i, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodPatch} {
			got := m.send(t.Context(), method, m.nodes[i%len(m.nodes)].url(passing, written), headerOf("Authorization", "Bearer secret-of-alice"), "{}")
			if got.status != http.StatusOK {
				t.Fatalf("%s %s: %v", method, written, got)
			}
			m.everywhere(t, written, got.body)
			m.everywhere(t, other, got.body)
		}
	}
}

func (m *mirrored) purgesReachEverything(t *testing.T) {
	const target = "/index/page?q=1"
	p := m.page("/index/page", "Cache-Control", "max-age=3600", "Surrogate-Key", "index red")
	byCommand := func(args ...string) func(*mirrorNode) {
		return func(n *mirrorNode) {
			if code, out, errs := command(t, append([]string{"invalidate", "--address", n.admin, "--registry", passing, "--wait", "all"}, args...)...); code != 0 {
				t.Fatalf("invalidate %v: %d %s%s", args, code, out, errs)
			}
		}
	}
	m.holds(t, target, p)
	for i, purge := range []func(n *mirrorNode){
		func(n *mirrorNode) { m.purge(t, n.url(passing, target)) },
		func(n *mirrorNode) { m.purge(t, n.url(passing, "/"), "Surrogate-Key", "red") },
		byCommand("--url", target),
		byCommand("--prefix", "index/"),
		byCommand("--tag", "red"),
	} {
		p.version.Add(1)
		purge(m.nodes[i%len(m.nodes)])
		m.holds(t, target, p)
	}
	if got := m.send(t.Context(), "PURGE", m.nodes[0].url(passing, target), headerOf("Authorization", "Bearer "+tokenOf("alice")), ""); got.status != http.StatusForbidden {
		t.Errorf("PURGE without the scope: %v", got)
	}
}

// A client's own validator must not reach the origin either, or the mirror would get a
// 304 for a body that it no longer has.
func (m *mirrored) purgesLeaveNoTwin(t *testing.T) {
	p := m.page("/twin", "Cache-Control", "max-age=3600, stale-if-error=3600, stale-while-revalidate=3600")
	m.holds(t, "/twin", p)
	p.failing.Store(true)
	m.purge(t, m.nodes[0].url(passing, "/twin"))
	for _, n := range m.nodes {
		if got := m.read(n.url(passing, "/twin"), "Accept", variants[0]); got.status < http.StatusInternalServerError {
			t.Errorf("after the purge: %v", got)
		}
	}
	m.origin.HandleFunc("/validated", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		if w.Header().Set("Etag", `"1"`); r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotModified)
		}
		fmt.Fprint(w, "the body")
	})
	for _, n := range m.nodes {
		m.everywhere(t, "/validated", "the body")
		m.purge(t, n.url(passing, "/validated"))
		if got := m.read(n.url(passing, "/validated"), "If-None-Match", `"1"`); got.status != http.StatusNotModified {
			t.Errorf("a client that has the body: %v", got)
		}
	}
	m.everywhere(t, "/validated", "the body")
}

func (m *mirrored) aDeadNodeCatchesUp(t *testing.T) {
	p := m.page("/missed", "Cache-Control", "max-age=3600")
	m.holds(t, "/missed", p)
	dead := m.nodes[2]
	dead.awaitWritten(1)
	dead.Kill()
	m.client.CloseIdleConnections()
	p.version.Add(1)
	m.purge(t, m.nodes[0].url(passing, "/missed"))
	dead.node = launch(m.t, dead.Program, dead.config)
	var got delivery
	testkit.Until(t, "the node answers", func() bool {
		got = m.read(dead.url(passing, "/missed"), "Accept", variants[0])
		return got.status == http.StatusOK
	})
	if got.body != p.body(variants[0]) {
		t.Errorf("its first answer is %v", got)
	}
	m.awaitNodes()
}
