package e2e_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestWhatMirrorsShareWithdrawAndLend(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	m := startMirrors(t, 3, nil)
	m.addLeaf()
	t.Run("each request gets a ticket of its own", m.ticketsStayApart)
	t.Run("a response that is not stored costs one request, also at a leaf", m.unstoredComeOnce)
	t.Run("reads go on during steady writes", m.readsOutlastWrites)
	t.Run("the refusal of one credential or tenant costs the others no copy", m.refusalsStayPersonal)
	t.Run("what was withdrawn or written stays away, and the rest outlasts a crash", m.withdrawalsLast)
	t.Run("a slow fetch brings back nothing that was withdrawn", m.withdrawalsOutlastSlowFetches)
	t.Run("a withdrawal reaches a member with other names", m.withdrawalsReachOtherNames)
	t.Run("a leaf without a parent asks the origin", m.aLeafWithoutParentPasses)
}

func (m *mirrored) ticketsStayApart(t *testing.T) {
	const clients = 20
	var serial atomic.Int64
	m.origin.HandleFunc("/ticket/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "no-cache")
		fmt.Fprint(w, serial.Add(1))
	})
	var seen sync.Map
	for i := range 6 { // each URL twice, because a node learns from the first response
		m.atOnce(clients, func(n *mirrorNode, _ string) {
			got := m.read(n.url(passing, fmt.Sprint("/ticket/", i/2)))
			if _, twice := seen.LoadOrStore(got.body, true); twice || got.status != http.StatusOK {
				t.Errorf("want a new ticket: %v", got)
			}
		})
	}
	if serial.Load() != 6*clients {
		t.Errorf("%d requests have caused %d at the origin", 6*clients, serial.Load())
	}
}

func (m *mirrored) unstoredComeOnce(t *testing.T) {
	var requests atomic.Int64
	bodies := map[string]string{"private": "mine", "large": strings.Repeat("x", 3<<20), "refused": "not you", "failing": "not now"}
	statuses := map[string]int{"private": 200, "large": 200, "refused": 403, "failing": 503}
	m.origin.HandleFunc("/once/{how}", func(w http.ResponseWriter, r *http.Request) {
		how := r.PathValue("how")
		if requests.Add(1); how == "private" {
			w.Header().Set("Cache-Control", "private")
		}
		w.WriteHeader(statuses[how])
		fmt.Fprint(w, bodies[how])
	})
	for how, body := range bodies {
		for i, n := range m.nodes {
			got := m.read(n.url(passing, fmt.Sprint("/once/", how, "?", i)))
			if made := requests.Swap(0); got.status != statuses[how] || got.body != body || made != 1 {
				t.Errorf("%s at node %d: status %d and %d bytes, after %d requests at the origin", how, i+1, got.status, len(got.body), made)
			}
		}
	}
}

// The origin answers a read only after a write to its URL has been confirmed.
func (m *mirrored) readsOutlastWrites(t *testing.T) {
	var reads atomic.Int64
	m.origin.HandleFunc("/busy", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && reads.Add(1) < 20 {
			m.send(r.Context(), http.MethodPut, m.nodes[0].url(passing, "/busy"), http.Header{}, "")
		}
	})
	for i, n := range m.nodes {
		if got := m.read(n.url(passing, "/busy")); got.status != http.StatusOK || reads.Load() != int64(i+1) {
			t.Fatalf("node %d, after %d reads at the origin: %v", i+1, reads.Load(), got)
		}
	}
}

func (m *mirrored) refusalsStayPersonal(t *testing.T) {
	var refusing, failing atomic.Bool
	m.origin.HandleFunc("/picky", func(w http.ResponseWriter, r *http.Request) {
		switch who := r.Header.Get("Authorization") + r.Header.Get("X-Tenant"); {
		case failing.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case who != "" && refusing.Load():
			w.WriteHeader(http.StatusForbidden)
		}
	})
	url := m.nodes[0].url(separate, "/picky")
	m.read(url)
	for _, want := range []int{http.StatusOK, http.StatusForbidden} {
		for _, header := range []string{"Authorization", "X-Tenant"} {
			if got := m.read(url, header, "mallory"); got.status != want {
				t.Errorf("with %s: %v, want %d", header, got, want)
			}
		}
		refusing.Store(true)
	}
	failing.Store(true)
	if got := m.read(url); got.status != http.StatusOK {
		t.Errorf("in an outage: %v", got)
	}
}

func (m *mirrored) withdrawalsLast(t *testing.T) {
	var withdrawn atomic.Bool
	m.origin.HandleFunc("/gone/{how}", func(w http.ResponseWriter, r *http.Request) {
		status := map[string]int{"403": 403, "404": 404, "410": 410, "unseen": 404, "login": 302, "private": 200}[r.PathValue("how")]
		if !withdrawn.Load() || status == 0 {
			fmt.Fprint(w, "old")
			return
		}
		if status == http.StatusOK {
			w.Header().Set("Cache-Control", "private")
		}
		w.WriteHeader(status)
	})
	m.origin.HandleFunc("/jar", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "" {
			w.Header().Set("WWW-Authenticate", `Basic realm="jars"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	first, leaf := m.nodes[0], m.nodes[3]
	download := func() {
		t.Helper()
		challenge, jar := m.read(first.url(separate, "/jar")), m.read(first.url(separate, "/jar"), "Authorization", "Basic dTpw")
		if challenge.header.Get("WWW-Authenticate") == "" || jar.status != http.StatusOK {
			t.Errorf("%v, and with the password %v", challenge, jar)
		}
	}
	download()
	targets := strings.Fields("/gone/403 /gone/404 /gone/410 /gone/login /gone/private /gone/written")
	for _, target := range targets {
		for _, accept := range variants {
			m.everywhere(t, target, "old", "Accept", accept)
		}
	}
	m.read(m.nodes[1].url(passing, "/gone/unseen"), "Accept", variants[0], "Cache-Control", "max-age=0")
	targets = append(targets, "/gone/unseen")
	withdrawn.Store(true)
	for i, target := range targets {
		m.read([]*mirrorNode{first, leaf}[i%2].url(passing, target), "Accept", variants[0])
	}
	m.send(t.Context(), http.MethodPut, first.url(passing, "/gone/written"), http.Header{}, "")

	lent := m.page("/lent")
	m.read(m.nodes[1].url(passing, "/lent"), "Cache-Control", "max-age=0")
	interrupted, arrived := m.page("GET /interrupted", "Cache-Control", "max-age=3600"), make(chan struct{})
	m.origin.HandleFunc("PUT /interrupted", func(_ http.ResponseWriter, r *http.Request) {
		interrupted.version.Add(1)
		close(arrived)
		<-r.Context().Done()
	})
	m.everywhere(t, "/interrupted", interrupted.body(""))

	noneIsOld := func() error {
		for i, n := range m.nodes {
			for _, target := range targets {
				for _, accept := range variants {
					if got := m.read(n.url(passing, target), "Accept", accept); got.body == "old" {
						return fmt.Errorf("%s as %s at node %d: %v", target, accept, i+1, got)
					}
				}
			}
		}
		return nil
	}
	m.origin.down()
	testkit.Eventually(t, "all nodes have heard of the withdrawals", noneIsOld)
	for _, n := range m.nodes {
		n.awaitWritten(1)
	}
	m.origin.up()
	var writing sync.WaitGroup
	writing.Go(func() { m.send(t.Context(), http.MethodPut, first.url(passing, "/interrupted"), http.Header{}, "") })
	<-arrived
	m.crash()
	writing.Wait()
	if got := m.read(first.url(passing, "/interrupted")); got.body != interrupted.body("") {
		t.Errorf("after a crash during a write: %v", got)
	}

	m.origin.down()
	defer m.origin.up()
	if err := noneIsOld(); err != nil {
		t.Error(err)
	}
	download()
	testkit.Until(t, "a peer sends the copy from its disk", func() bool { return m.read(m.nodes[2].url(passing, "/lent")).body == lent.body("") })
}
