package e2e_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEachNodeServesTheNewestFittingCopyOfTheCluster(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	m := startMirrors(t, 3, nil, object{"max_body": "8MiB"})
	m.addLeaf()
	var version atomic.Int32
	sizes := map[string]int{"/small": 1, "/medium": 100_000, "/large": 3_000_000, "/long?q=" + strings.Repeat("a", 600): 1}
	body := func(target string) string { return strings.Repeat(fmt.Sprint(version.Load()), sizes[target]) }
	m.origin.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, body(r.RequestURI)) })
	for i, accept := range []string{"text/plain", "text/plain, a/b"} {
		version.Add(1)
		<-time.After(time.Duration(i) * 2 * time.Second) // a copy's way adds to its age, and no member waits so long for one
		for target := range sizes {
			testkit.Until(t, "the node has fetched "+target, func() bool { // after a stall it serves the first version
				return m.read(m.nodes[i].url(passing, target), "Accept", accept, "X-Org", "a").body == body(target)
			})
		}
	}
	m.origin.HandleFunc("/varied", func(w http.ResponseWriter, r *http.Request) {
		tenant := r.Header.Get("X-Trace")
		if w.Header().Set("Vary", "X-Trace"); tenant != "a" && tenant != "b" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, tenant)
	})
	for i, tenant := range []string{"a", "b", "stranger"} {
		m.awaitReplicas(t) // so that no other tenant's copy arrives during the fetch
		m.read(m.nodes[i].url(passing, "/varied"), "X-Trace", tenant)
	}
	m.origin.down()
	for _, n := range m.nodes { // so that only disks have the copies
		n.stop()
	}
	m.crash()
	for i, tenant := range []string{"b", "a"} {
		testkit.Until(t, "a member with one variant serves that of the other", func() bool {
			return m.read(m.nodes[i].url(passing, "/varied"), "X-Trace", tenant).body == tenant
		})
	}
	for target := range sizes {
		for _, n := range []*mirrorNode{m.nodes[3], m.nodes[2], m.nodes[0]} {
			accept := map[bool]string{true: "text/plain", false: "text/*"}[n == m.nodes[0]]
			testkit.Until(t, "the node serves the second version of "+target, func() bool { // a busy peer may answer too late
				return m.read(n.url(passing, target), "Accept", accept, "X-Org", "a").body == body(target)
			})
			if got := m.read(n.url(passing, target), "Accept", accept, "X-Org", "b"); got.status != http.StatusBadGateway {
				t.Errorf("another tenant gets %v", got)
			}
		}
	}
}
