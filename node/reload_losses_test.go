package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestAReloadThatChangesOnlyWhatClientsGetKeepsTheEntriesFresh(t *testing.T) {
	t.Parallel()
	var calls sync.Map
	origin := countingServer(t, &calls)
	with := func(rules string) string {
		return openPort + fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [%s]}]`, origin.URL, rules)
	}
	n := openFleetNode(t, "alone", with(`{path: "/*", response_headers: {X-Frame-Options: SAMEORIGIN}}`))
	expect := func(want string) {
		t.Helper()
		_, header := exchange(n.Status().Mirrors[0].Listen, "GET /a")
		if got := header.Get("X-Frame-Options"); got != want || callsFor(&calls, "/a") != 1 || !strings.Contains(header.Get("Cache-Status"), "hit") {
			t.Errorf("%q, want %q; %d calls; %s", got, want, callsFor(&calls, "/a"), header.Get("Cache-Status"))
		}
	}
	n.mustAnswer(t, "200 a", "GET /a")
	n.reconfigure(t, with(`{path: "/*", response_headers: {X-Frame-Options: DENY}, invalidate: [/list], ignore_no_cache: true, replace_links: true}`))
	n.reconfigure(t, with(`{path: "/*", response_headers: {X-Frame-Options: DENY}, invalidate: [/list], ignore_no_cache: true}`))
	expect("DENY")
	n.Close()
	n = n.opened(t, with(""))
	expect("")
}

func TestAReloadAndItsDryRunCountTheEntriesThatItCosts(t *testing.T) {
	t.Parallel()
	origin := countingServer(t, new(sync.Map))
	with := func(keys string) string {
		return openPort + fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", %s}]`, origin.URL, keys)
	}
	n := openFleetNode(t, "alone", with(""))
	for _, path := range []string{"a/1", "a/2", "b"} {
		n.mustAnswer(t, "200 "+path, "GET /"+path)
	}
	n.Close() // so that only the disk may have them
	n = n.opened(t, with(""))
	n.mustAnswer(t, "200 b", "GET /b")
	const useless = "mirror api: the change makes 3 of its 3 entries useless, even in an outage"
	for _, row := range [][2]string{
		{`rules: [{path: "/*", response_headers: {Server: ""}}]`, ""},
		{`rules: [{path: "/a/*", ttl: 1m}]`, "mirror api: the change makes 2 of its 3 entries stale, so their next reads go to the origin"},
		{`rules: [{path: "/a/*", ttl: 1m}, {path: /b, pass: true}]`, "mirror api: the change makes 1 of its 3 entries useless, even in an outage, and 2 stale"},
		{`headers: {X-Edge: one}`, useless},
		{`preserve_host: true`, useless},
	} {
		testkit.WriteFile(t, n.file, n.head+with(row[0]))
		report := n.reloadCluster(t, registry.RolloutRequest{DryRun: true}, "tried", nil)
		if got := report.Nodes[0].EntryLosses; got != row[1] {
			t.Errorf("a dry run with %s says %q, want %q", row[0], got, row[1])
		}
	}
	for _, row := range [][2]string{{with(`headers: {X-Edge: one}`), useless}, {with(""), ""}, {openPort, useless}} {
		testkit.WriteFile(t, n.file, n.head+row[0])
		if got, err := n.reloadAll(t.Context(), false); err != nil || strings.Join(got, "\n") != row[1] {
			t.Errorf("a reload with %s says %q, %v, want %q", row[0], got, err, row[1])
		}
	}
}

func TestTheStatusPromisesNoEntryThatAReloadHasMadeUseless(t *testing.T) {
	t.Parallel()
	origin := countingServer(t, new(sync.Map))
	with := func(keys string) string {
		return openPort + fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", %s}]`, origin.URL, keys)
	}
	n := openFleetNode(t, "alone", with(""))
	for _, path := range []string{"a", "b", "c"} {
		n.mustAnswer(t, "200 "+path, "GET /"+path)
	}
	for _, row := range []struct {
		keys     string
		servable int
	}{{"", 3}, {`rules: [{path: /b, pass: true}]`, 2}, {`headers: {X-Edge: one}`, 0}} {
		n.reconfigure(t, with(row.keys))
		if got := n.cache.Reserves()["api"].Records; got != row.servable {
			t.Errorf("with %s, %d entries count for an outage, want %d", row.keys, got, row.servable)
		}
	}
}
