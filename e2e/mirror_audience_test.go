package e2e_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestWhatAFormerLoginHasFetchedNeedsTheOriginsConfirmation(t *testing.T) {
	t.Parallel()
	const narrow = "a-token-with-fewer-rights"
	m := startMirrors(t, 2, nil)
	m.addLeaf()
	var bodies atomic.Int32
	m.origin.HandleFunc("/{file}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Etag", `"1"`)
		switch isNarrow := r.Header.Get("Authorization") == "Bearer "+narrow; {
		case isNarrow && r.URL.Path == "/admin":
			w.WriteHeader(http.StatusForbidden)
		case r.Header["If-None-Match"] != nil:
			w.WriteHeader(http.StatusNotModified)
		default:
			bodies.Add(1)
			fmt.Fprint(w, r.URL.Path)
		}
	})
	read := func(n *mirrorNode, path string, pairs ...string) delivery {
		return m.read(n.url(delegated, path), append(pairs, admission(delegated)...)...)
	}
	for _, n := range m.nodes {
		for _, path := range []string{"/admin", "/items"} {
			if got := read(n, path); got.body != path {
				t.Fatal(got)
			}
		}
	}
	for _, n := range m.nodes { // no node is reloaded
		testkit.WriteFile(t, filepath.Join(filepath.Dir(n.config), "token"), narrow)
	}
	for _, n := range m.nodes {
		testkit.Until(t, "the node withholds the entry", func() bool {
			return read(n, "/admin", "Cache-Control", "only-if-cached").status == http.StatusGatewayTimeout
		})
	}
	before := bodies.Load()
	for _, n := range m.nodes {
		if got := read(n, "/items"); got.body != "/items" || bodies.Load() != before {
			t.Errorf("after %d further bodies: %v", bodies.Load()-before, got)
		}
	}
	m.origin.down()
	for _, n := range m.nodes {
		if got := read(n, "/items"); got.body != "/items" {
			t.Errorf("what the origin has confirmed: %v", got)
		}
	}
	for _, restarts := range []bool{false, true} {
		if restarts {
			m.crash()
		}
		for i, n := range m.nodes {
			if got := read(n, "/admin"); got.status == http.StatusOK {
				t.Errorf("node %d, restarted %v: %v", i+1, restarts, got)
			}
		}
	}
}

// Since 0.9 an entry says who may get it, and a site stores no response without a lifetime.
func TestTheEntriesOfEachReleaseAreRevalidatedIfTheyNameNoAudience(t *testing.T) {
	withEachRelease(t, testkit.Release06, func(t *testing.T, r release) {
		m, site, api := startMirrors(t, 0, nil), testkit.Address(t), testkit.Address(t)
		var confirmed atomic.Int32
		m.origin.HandleFunc("/{file}", func(w http.ResponseWriter, r *http.Request) {
			if w.Header().Set("Etag", `"1"`); r.URL.Path != "/intranet" {
				w.Header().Set("Cache-Control", forAnHour)
			}
			if r.Header["If-None-Match"] != nil {
				confirmed.Add(1)
				w.WriteHeader(http.StatusNotModified)
				return
			}
			fmt.Fprint(w, r.URL.Path)
		})
		noStranger := ""
		if r.since(testkit.Release07) {
			noStranger = "fetch_as_stranger: false, "
		}
		n := r.start(t, loopback+fmt.Sprintf("registries: [{name: shop, type: http, profile: site, "+noStranger+"address: \"http://%s\", listen: %q}, "+
			"{name: api, type: http, address: \"http://%[1]s\", listen: %[3]q}]\n", m.origin.address, site, api))
		for _, url := range []string{site + "/intranet", site + "/public", api + "/intranet", api + "/public"} {
			m.read("http://" + url)
		}
		stored, revalidated := 4, int32(2)
		if r.since(testkit.Release09) {
			stored, revalidated = 3, 0
		}
		n.awaitWritten(stored)

		n.upgraded()
		m.client.CloseIdleConnections()
		for _, url := range []string{site + "/public", api + "/public", site + "/public", api + "/public"} {
			if got := m.read("http://" + url); got.body != "/public" {
				t.Error(got)
			}
		}
		if confirmed.Load() != revalidated {
			t.Errorf("the origin has confirmed %d entries, want %d", confirmed.Load(), revalidated)
		}
		m.origin.down()
		if got := m.read("http://" + site + "/intranet"); got.status != http.StatusBadGateway {
			t.Errorf("a site's response without a lifetime: %v", got)
		}
		if got := m.read("http://" + api + "/intranet"); got.body != "/intranet" {
			t.Errorf("another mirror's: %v", got)
		}
	})
}
