package e2e_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// awaitHomes waits until no copy is on its way between the members.
func (m *mirrored) awaitHomes(t *testing.T) {
	t.Helper()
	for range 2 { // the first home passes a copy on to the second
		for _, n := range m.nodes[:m.members] {
			testkit.Until(t, "the copies are at their homes", func() bool {
				a, err := try(http.MethodGet, n.admin+"/readyz?copied=true", "")
				return err == nil && a.status == http.StatusOK
			})
		}
	}
}

func TestEachKindOfResponseOutlastsTheMemberThatFetchedIt(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	m := startMirrors(t, 3, nil, object{"max_body": "8MiB"})
	sizes := map[string]int{"/small": 1, "/filed": 100_000, "/large": 3_000_000, "/chunked": 3_000_000}
	m.origin.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/chunked" {
			w.Header().Set("Content-Length", strconv.Itoa(sizes[r.URL.Path]))
		}
		fmt.Fprint(w, strings.Repeat(r.Header.Get("X-Org"), sizes[r.URL.Path]))
	})
	m.origin.HandleFunc("/varied", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Vary", "X-Trace")
		fmt.Fprint(w, r.Header.Get("X-Trace"))
	})
	serves := func(n *mirrorNode, target, want string, header ...string) {
		testkit.Until(t, "the member serves "+target, func() bool { return m.read(n.url(passing, target), header...).body == want })
	}
	readAll := func(n *mirrorNode) {
		for target, size := range sizes {
			serves(n, target, strings.Repeat("a", size), "X-Org", "a")
		}
		serves(n, "/varied", "a", "X-Trace", "a")
	}
	serves(m.nodes[1], "/varied", "b", "X-Trace", "b")
	serves(m.nodes[2], "/varied", "c", "X-Trace", "c")
	readAll(m.nodes[0])
	m.awaitHomes(t)

	m.origin.down()
	m.nodes[0].kill()
	readAll(m.nodes[1])
	if got := m.read(m.nodes[2].url(passing, "/small"), "X-Org", "b"); got.status < http.StatusInternalServerError {
		t.Errorf("another tenant gets %v", got)
	}
}
