package e2e_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// awaitReplicas waits until no copy is on its way between the members.
func (m *mirrored) awaitReplicas(t *testing.T) {
	t.Helper()
	for range 2 { // the first replica passes a copy on to the second
		for _, n := range m.nodes[:m.members] {
			testkit.Until(t, "the copies are at their replicas", func() bool {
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
	m.awaitReplicas(t)

	m.origin.down()
	m.nodes[0].Kill()
	readAll(m.nodes[1])
	if got := m.read(m.nodes[2].url(passing, "/small"), "X-Org", "b"); got.status < http.StatusInternalServerError {
		t.Errorf("another tenant gets %v", got)
	}
}

func TestATenantsRefusalSparesTheCopyThatAReplicaHasForAnother(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	m := startMirrors(t, 2, nil) // so both are replicas of each response
	fill := func(target string) {
		m.read(m.nodes[0].url(passing, target), "X-Trace", "a")
		testkit.Until(t, "the replica has the copy", func() bool { return m.held(m.nodes[1], target, "X-Trace", "a") == http.StatusOK })
	}
	arrived, release, done := make(chan struct{}, 8), make(chan struct{}), make(chan struct{})
	m.origin.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		tenant := r.Header.Get("X-Trace")
		if tenant == "stranger" && r.URL.Path == "/during" {
			arrived <- struct{}{}
			<-release
		}
		if w.Header().Set("Vary", "X-Trace"); tenant != "a" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, tenant)
	})
	m.awaitReplicas(t)
	fill("/before")
	m.read(m.nodes[1].url(passing, "/before"), "X-Trace", "stranger")
	go func() {
		defer close(done)
		m.read(m.nodes[1].url(passing, "/during"), "X-Trace", "stranger")
	}()
	<-arrived
	fill("/during")
	close(release)
	<-done
	m.awaitReplicas(t)
	m.origin.down()
	for _, target := range []string{"/before", "/during"} {
		for _, n := range m.nodes {
			testkit.Until(t, "the tenant gets "+target, func() bool { return m.read(n.url(passing, target), "X-Trace", "a").body == "a" })
		}
	}
}

func TestForgetWaitsForTheHandOverAndTellsWhatIsLeft(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	const size = 1_000_000 // a disk has room for 12
	for files, want := range map[int]struct {
		code int
		says string
	}{8: {0, "edge-2 has handed over 8 responses"}, 20: {6, "behind, which no other member has taken"}} {
		m := startMirrors(t, 2, object{"store": object{"min_free": "0%", "max_bytes": "16MiB"}}, object{"max_body": "8MiB"})
		m.origin.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", strconv.Itoa(size))
			fmt.Fprintf(w, "%*s", size, r.URL.Path)
		})
		for i := range files {
			m.read(m.nodes[i%2].url(passing, fmt.Sprint("/", i)))
			m.awaitReplicas(t)
		}
		leaver := m.nodes[1]
		code, out, errs := command(t, "forget", "edge-2", "--address", leaver.admin)
		if ended := leaver.Wait(); code != want.code || ended != want.code || !strings.Contains(out+errs, want.says) {
			t.Errorf("with %d files, the command ends with %d and the node with %d:\n%s%s%s", files, code, ended, out, errs, leaver.Output())
		}
		m.origin.down()
		for i := 0; i < files && want.code == 0; i++ {
			if got := m.read(m.nodes[0].url(passing, fmt.Sprint("/", i))); len(got.body) != size {
				t.Errorf("file %d is lost: status %d", i, got.status)
			}
		}
	}
}
