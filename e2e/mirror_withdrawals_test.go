package e2e_test

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// held returns the status of a node's copy, or 504.
func (m *mirrored) held(n *mirrorNode, target string, pairs ...string) int {
	return m.read(n.url(passing, target), append(pairs, "Cache-Control", "only-if-cached")...).status
}

func (m *mirrored) withdrawalsReachOtherNames(t *testing.T) {
	first, odd := m.nodes[0], m.nodes[2]
	config, err := os.ReadFile(odd.config)
	if err != nil {
		t.Fatal(err)
	}
	odd.Kill()
	testkit.WriteFile(t, odd.config, strings.NewReplacer("X-Tenant", "X-Zone", "X-Trace", "X-Span").Replace(string(config)))
	odd.node = launch(m.t, odd.Program, odd.config)
	m.awaitNodes()

	var withdrawn atomic.Bool
	m.origin.HandleFunc("/odd/{how}", func(w http.ResponseWriter, r *http.Request) {
		switch how := r.PathValue("how"); {
		case how == "redirect", how == "moved" && withdrawn.Load():
			http.Redirect(w, r, "/elsewhere", http.StatusMovedPermanently)
		case r.Header.Get("X-Tenant") == "nobody":
			w.WriteHeader(http.StatusNotFound)
		case withdrawn.Load() && how != "kept" && r.Header.Get("X-Tenant") != "b":
			w.WriteHeader(http.StatusForbidden)
		}
	})
	type request struct {
		target  string
		header  []string
		holders []*mirrorNode
		seenBy  *mirrorNode
	}
	tenant, both := []string{"X-Tenant", "a"}, []*mirrorNode{first, odd}
	gone := []request{
		{"/odd/alone", nil, both[1:], first},
		{"/odd/traced", []string{"X-Trace", "1"}, both[1:], first},
		{"/odd/hashed", tenant, both, first},
		{"/odd/shown", tenant, both[:1], odd},
		{"/odd/moved", nil, both, first},
	}
	kept := []request{{"/odd/kept", nil, both, nil}, {"/odd/hashed", []string{"X-Tenant", "b"}, both, nil}, {"/odd/redirect", nil, both, nil}}
	holds := func(n *mirrorNode, r request) {
		t.Helper()
		testkit.Until(t, r.target+" has a copy", func() bool { return m.held(n, r.target, r.header...) != http.StatusGatewayTimeout })
	}
	for _, r := range append(kept, gone...) {
		for _, n := range r.holders {
			m.read(n.url(passing, r.target), append(r.header, "Cache-Control", "max-age=0")...)
			holds(n, r)
		}
	}
	for _, n := range both {
		m.read(n.url(passing, "/odd/redirect"))
		m.read(n.url(passing, "/odd/kept"), "X-Tenant", "nobody")
	}
	withdrawn.Store(true)
	for _, r := range gone {
		testkit.Until(t, r.target+" is purged", func() bool { // a question is lost if its stream is replaced after the restart
			m.read(r.seenBy.url(passing, r.target), append(r.header, "Cache-Control", "max-age=0")...)
			return !slices.ContainsFunc(r.holders, func(n *mirrorNode) bool { return m.held(n, r.target, r.header...) == http.StatusOK })
		})
	}
	for _, r := range kept {
		for _, n := range r.holders {
			holds(n, r)
		}
	}
}

func (m *mirrored) withdrawalsOutlastSlowFetches(t *testing.T) {
	var requests atomic.Int64
	arrived, release := make(chan struct{}), make(chan struct{})
	m.origin.HandleFunc("/overtaken", func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > 1 {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		close(arrived)
		<-release
	})
	var slow sync.WaitGroup
	slow.Go(func() { m.read(m.nodes[1].url(passing, "/overtaken"), "Cache-Control", "max-age=0") })
	<-arrived
	m.read(m.nodes[0].url(passing, "/overtaken"), "Cache-Control", "max-age=0")
	m.everywhere(t, "/none", "404 page not found\n") // meanwhile the members have compared their copies
	close(release)
	slow.Wait()
	testkit.Until(t, "the slow response is purged", func() bool { return m.held(m.nodes[1], "/overtaken") != http.StatusOK })
}

func (m *mirrored) aLeafWithoutParentPasses(t *testing.T) {
	var requests atomic.Int64
	m.origin.HandleFunc("/orphan", func(http.ResponseWriter, *http.Request) { requests.Add(1) })
	for _, n := range m.nodes[:m.members] {
		n.Kill()
	}
	got := m.read(m.nodes[m.members].url(passing, "/orphan"))
	if got.status != http.StatusOK || got.header.Get("Cache-Status") != "edgecache; fwd=bypass; detail=parent" || requests.Load() != 1 {
		t.Errorf("%v, after %d requests at the origin", got, requests.Load())
	}
}
