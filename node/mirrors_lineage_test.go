package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// countingServer answers with its path, fresh for an hour, and counts the calls for each path in calls.
func countingServer(t *testing.T, calls *sync.Map) *httptest.Server {
	return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		count, _ := calls.LoadOrStore(r.URL.Path, new(atomic.Int32))
		count.(*atomic.Int32).Add(1)
		w.Header().Set("Cache-Control", "max-age=3600")
		io.WriteString(w, r.URL.Path[1:])
	}))
}

func callsFor(calls *sync.Map, path string) int32 {
	count, _ := calls.Load(path)
	return count.(*atomic.Int32).Load()
}

func (f fleetNode) reconfigure(t *testing.T, text string) {
	t.Helper()
	testkit.WriteFile(t, f.file, f.head+text)
	if err := f.reload(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestCopiesOutlastTheServersAndTheRulesOfOtherPaths(t *testing.T) {
	t.Parallel()
	var calls sync.Map
	a, b, c, d, other := countingServer(t, &calls), countingServer(t, &calls), countingServer(t, &calls), countingServer(t, &calls), countingServer(t, &calls)
	with := func(rules string, servers ...*httptest.Server) string {
		var addresses []string
		for _, s := range servers {
			addresses = append(addresses, strconv.Quote(s.URL))
		}
		return openPort + fmt.Sprintf(`registries: [{name: api, type: http, address: [%s], listen: "127.0.0.1:0", rules: [%s]}]`, strings.Join(addresses, ", "), rules)
	}
	n := openFleetNode(t, "alone", with("", a, b))
	expect := func(after string, kept, ruled int32) {
		t.Helper()
		n.mustAnswer(t, "200 kept", "GET /kept")
		n.mustAnswer(t, "200 ruled", "GET /ruled")
		if got := [2]int32{callsFor(&calls, "/kept"), callsFor(&calls, "/ruled")}; got != [2]int32{kept, ruled} {
			t.Errorf("after %s: %v calls, want %d and %d", after, got, kept, ruled)
		}
	}
	expect("the start", 1, 1)
	n.reconfigure(t, with("", b, c))
	expect("a server has left", 1, 1)
	const rule = "{path: /ruled, ttl: 2h}"
	n.reconfigure(t, with(rule, b, c))
	expect("a new rule", 1, 2)
	n.Close()
	n = n.opened(t, with(rule, c, d))
	expect("a restart without the first two servers", 1, 2)
	n.Close()
	n = n.opened(t, with("", c, d))
	expect("a restart without the rule", 1, 3)

	other.Close()
	n.reconfigure(t, with(rule, other))
	n.mustAnswer(t, "502 no answer", "GET /kept")
	n.Close()
	n = n.opened(t, with(rule, other))
	n.mustAnswer(t, "502 no answer", "GET /ruled")
	n.reconfigure(t, with("", d))
	expect("the mistake is undone", 1, 3)
	n.reconfigure(t, with("", b))
	expect("a server that had left is the only one", 1, 3)
}

func TestDownloadsFromBeforeTheUpgradeServeAnOutageAndAreRevalidated(t *testing.T) {
	t.Parallel()
	var version atomic.Int32 // 0: the origin fails
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if version.Load() == 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		w.Header().Set("Cache-Control", r.URL.Query().Get("says"))
		w.Header().Set("Last-Modified", "Mon, 01 Jan 2024 00:00:00 GMT")
		fmt.Fprint(w, version.Load())
	}))
	with := func(rules string) string {
		return openPort + fmt.Sprintf(`registries: [{name: api, type: http, profile: downloads, address: %q, listen: "127.0.0.1:0", retries: 0, rules: [%s]}]`, origin.URL, rules)
	}
	requests := []string{"GET /releases/v1/a", "GET /releases/v1/a?says=private", "GET /releases/v1/a?says=no-store", "GET /other"}
	version.Store(1)
	n := openFleetNode(t, "alone", with(`{path: "/releases/v*", ttl: 8760h}`)) // the profile of 0.7 had this rule
	for _, request := range requests {
		n.mustAnswer(t, "200 1", request)
	}
	n.Close()
	version.Store(0)
	n = n.opened(t, with(""))
	for _, request := range requests {
		n.mustAnswer(t, "200 1", request)
	}
	version.Store(2)
	for _, request := range requests {
		n.willAnswer(t, "200 2", request)
	}
}

func TestOtherNodesServeTheCopiesOfAServerThatHasLeft(t *testing.T) {
	t.Parallel()
	var calls sync.Map
	a, b := countingServer(t, &calls), countingServer(t, &calls)
	f := openMirroredFleet(t, fmt.Sprintf("address: [%q, %q]", a.URL, b.URL))
	f.leaf.mustAnswer(t, "200 page", "GET /page")
	f.first.mustAnswer(t, "200 other", "GET /other")
	a.Close()
	b.Close()
	only := fmt.Sprintf("address: %q", b.URL)
	f.first.reconfigure(t, f.member(f.first.Addrs().Peer, only))
	testkit.Until(t, "the leaf knows the new address", func() bool { return f.leaf.mirrors.naming("api").ParentAddress == b.URL })
	newcomer := openFleetNode(t, "third", f.member(testkit.Address(t), only))
	newcomer.willAnswer(t, "200 other", "GET /other")
	for _, member := range []fleetNode{f.first, f.second, newcomer} {
		member.Close()
	}
	f.leaf.mustAnswer(t, "200 page", "GET /page")
}
