package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/testkit"
)

// A release is the program of one, with which a test fills a data directory.
type release struct{ commit, program string }

// since reports whether the release is that of this commit, or a later one.
func (r release) since(commit string) bool {
	all := testkit.Releases()
	return slices.Index(all, r.commit) <= slices.Index(all, commit)
}

// withEachRelease runs a test with each release since the first one that has stored its subject.
// Only the last release is in the tier of each change. The test becomes a parallel one.
func withEachRelease(t *testing.T, first string, test func(*testing.T, release)) {
	testkit.Integration(t, "the releases")
	testkit.WithoutRace(t)
	commits := testkit.Releases()
	commits = commits[:slices.Index(commits, first)+1]
	programs := map[string]string{}
	for _, commit := range commits {
		if commit != testkit.LastRelease && os.Getenv(testkit.Versions) == testkit.OneVersion {
			break
		}
		var err error
		if programs[commit], err = testkit.BuildRelease(commit); err != nil {
			t.Fatal(err)
		}
	}
	t.Parallel() // only now, since the compiler would stall other tests
	for _, commit := range commits {
		t.Run(releases.Number(commit), func(t *testing.T) {
			if commit != testkit.LastRelease {
				testkit.FurtherVersion(t, "an earlier release")
			}
			test(t, release{commit, programs[commit]})
		})
	}
}

const withoutReserve = "--set=store.min_free=0%"

// start runs the release with a new data directory.
func (r release) start(t *testing.T, config string) *node {
	t.Helper()
	return r.startAt(t, configure(t, config))
}

func (r release) startAt(t *testing.T, config string) *node {
	t.Helper()
	return startAt(t, r.program, config, withoutReserve)
}

// startMembers runs a cluster of three with the release.
func (r release) startMembers(t *testing.T, rest string) []*node {
	t.Helper()
	return startMembers(t, newCluster(t, r.program), 3, rest, withoutReserve)
}

// upgraded stops the node unless it has ended, and starts this build with the same files.
func (n *node) upgraded() *node {
	n.t.Helper()
	if n.Running() {
		n.stop()
	}
	return startAt(n.t, program, n.config, n.args...)
}

// rolledBack stops the node, and starts a release with the same files.
func (n *node) rolledBack(r release) *node {
	n.t.Helper()
	n.stop()
	return startAt(n.t, r.program, n.config, n.args...)
}

// losesItsEntries deletes the store of a node that has ended, so that only its other files can answer.
func (n *node) losesItsEntries() {
	n.t.Helper()
	for _, dir := range dirs(n.t, n.dataDir()) {
		if err := os.RemoveAll(dir); err != nil {
			n.t.Fatal(err)
		}
	}
}

// succeeds runs a command that must end with code 0, and returns its output.
func succeeds(t *testing.T, binary string, args ...string) string {
	t.Helper()
	code, out, errs := commandOf(t, binary, args...)
	if code != 0 {
		t.Fatalf("%v ends with %d:\n%s%s", args, code, out, errs)
	}
	return out
}

// obeys gives the node a command of its own program.
func (n *node) obeys(args ...string) string {
	n.t.Helper()
	return succeeds(n.t, n.Program, append(args, "--address", n.admin)...)
}

// lacks demands that a name has no answer while its registry is down.
func (n *node) lacks(why, path string) {
	n.t.Helper()
	if a := n.get(path); a.status != http.StatusBadGateway && a.status != http.StatusGatewayTimeout {
		n.t.Errorf("%s: %v", why, a)
	}
}

// gives demands an answer with this text, at the first attempt.
func (n *node) gives(path, text string) {
	n.t.Helper()
	if a := n.get(path); a.status != http.StatusOK || !strings.Contains(string(a.body), text) {
		n.t.Errorf("%s lacks %s: %v", path, text, a)
	}
}

func TestTheEntriesOfEachReleaseAreServedInAnOutage(t *testing.T) {
	withEachRelease(t, testkit.Release01, func(t *testing.T, r release) {
		l := newLedger(t)
		n := r.start(t, l.ledgers())
		all := names(5)
		n.fills(all)
		l.down()
		withdrawn, kept := all[0], all[1:]
		n.invalidatesAtLast(object{"services": []object{{"name": withdrawn}}, "mode": "hard"})

		n = n.upgraded()
		for _, name := range kept {
			question{l, name, -1, -1}.fromDisk(n)
		}
		n.lacks("a name that the release has invalidated hard", "/v1/services/"+withdrawn)
	})
}

// Earlier releases have counted fallback_ttl in the digest under which they store a list.
func TestTheListsKeysAndDeletionsOfEachReleaseOutlastConsul(t *testing.T) {
	testkit.Installed(t, "consul")
	withEachRelease(t, testkit.Release03, func(t *testing.T, r release) {
		c := &consul{testkit.StartConsul(t), t}
		c.register("web", "web-1", 8001)
		c.register("retired", "retired-1", 8002)
		c.put("/v1/kv/config/colour", object{"is": "green"})
		n := r.start(t, loopback+fmt.Sprintf("registries: [{name: consul, type: consul, address: %q, kv: [config/], warm: all, fallback_ttl: 7m}]\n", c.URL()))
		n.has("web", "web-1")
		n.has("retired", "retired-1")
		n.gives("/v1/kv/config/colour?raw", "green")
		c.deregister("retired-1")
		n.awaits("the deletion has come", "/v1/services/retired", func(a *answer) bool { return a.status == http.StatusNotFound })
		n.gives("/v1/services", `"web"`)
		n.awaitWritten(2)
		n.stop()
		c.Kill()

		n = n.upgraded()
		n.gives("/v1/services/web", `"web-1"`)
		n.gives("/v1/kv/config/colour?raw", "green")
		if a := n.get("/v1/services"); !a.Complete || !strings.Contains(string(a.body), `"web"`) {
			t.Errorf("the list: %v", a)
		}
		if a := n.get("/v1/services/retired"); a.status == http.StatusOK {
			t.Errorf("a service that Consul has deleted: %v", a)
		}
	})
}

func TestTheCopyOfAnMCPRegistryOfEachReleaseIsServedInAnOutage(t *testing.T) {
	withEachRelease(t, testkit.Release02, func(t *testing.T, r release) {
		const servers = 5
		s := newMCPRegistry(t, servers)
		n := r.start(t, loopback+fmt.Sprintf("registries: [{name: mcp, type: mcp, address: %q}]\n", s.URL()))
		n.hasVersion("example/server-0", "1.0.0")
		n.awaitWritten(1)
		n.stop()
		n.losesItsEntries()
		s.Stop()

		n = n.upgraded()
		for i := range servers {
			name := fmt.Sprint("example/server-", i)
			n.gives(latestOf(name), `"version":"1.0.0"`)
			n.gives("/v0.1/servers", name)
		}
	})
}

func TestTheConfigurationsOfNacosThatEachReleaseHasKeptGoToTheirReader(t *testing.T) {
	withEachRelease(t, testkit.Release05, func(t *testing.T, r release) {
		nacos := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/nacos/v1/cs/configs" {
				http.NotFound(w, r)
				return
			}
			fmt.Fprint(w, "owner=", r.FormValue("accessToken"))
		}))
		listen := freeForNacos(t)
		n := r.start(t, loopback+fmt.Sprintf("nacos: {listen: %q, proxy: \"on\", keep_configs: true}\nregistries: [{name: nacos, type: nacos, address: %q}]\n", listen, nacos.URL))
		read := func(user string) string {
			a, err := try(http.MethodGet, "http://"+listen+"/nacos/v1/cs/configs?dataId=db&group=G&accessToken="+user, "")
			if err != nil {
				t.Fatal(err)
			}
			return string(a.body)
		}
		if got := read("ann"); got != "owner=ann" {
			t.Fatalf("the release answers %q", got)
		}
		n.stop()
		nacos.Close()

		n.upgraded()
		if ann, bob := read("ann"), read("bob"); ann != "owner=ann" || strings.Contains(bob, "owner=") {
			t.Errorf("its reader gets %q, and another client %q", ann, bob)
		}
	})
}

// freeForNacos returns an address whose port for gRPC is free too.
func freeForNacos(t *testing.T) string {
	port, err := testkit.FreePortWith(1000)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}
