package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// All members stop for the upgrade, since this build forms a cluster only with the last release.
func TestAMemberCatchesUpFromTheJournalOfEachRelease(t *testing.T) {
	withEachRelease(t, testkit.Release01, func(t *testing.T, r release) {
		l := newLedger(t)
		members := r.startMembers(t, l.withoutPorts())
		all, away := names(1), members[2]
		away.fills(all)
		away.stop()
		withdrawn, kept := all[0], all[1:]
		members[0].invalidatesAtLast(object{"services": []object{{"name": withdrawn}}, "mode": "hard", "wait": "quorum"})
		l.down()
		members[0].stop()
		members[1].stop()

		for i, n := range members {
			members[i] = n.upgraded()
		}
		for _, n := range members {
			n.isSynced()
			n.counts(len(members)) // a member that had lost its id would count twice
		}
		away = members[2]
		away.lacks("a name that was invalidated while the member was away", "/v1/services/"+withdrawn)
		for _, name := range kept {
			away.gives("/v1/services/"+name, `"number"`)
		}
	})
}

// startLeaf starts a member with these further sections, and a leaf of it with those.
func (r release) startLeaf(t *testing.T, ofMember, ofLeaf string) (member, leaf *node) {
	peer := testkit.Address(t)
	member = r.start(t, operated+ofMember+fmt.Sprintf(`node: {name: core}
http: {listen: "127.0.0.1:0", drain: 0s, timeout: 30s, tokens: [%s]}
gossip: {peer_listen: %q, listen: %q}
leaves: {tokens: [leaf]}
`, tokenEntry("leaf", ""), peer, testkit.Address(t)))
	config := configure(t, loopback+ofLeaf+fmt.Sprintf("parent: {address: [%q], token_file: token}\n", peer))
	testkit.WriteFile(t, filepath.Join(filepath.Dir(config), "token"), "leaf-token\n")
	leaf = r.startAt(t, config)
	leaf.isSynced()
	leaf.awaits("the leaf has learned the registries", "/readyz", func(a *answer) bool { return a.status == http.StatusOK })
	return member, leaf
}

func TestALeafServesTheDiskOfEachReleaseWithoutItsParent(t *testing.T) {
	withEachRelease(t, testkit.Release03, func(t *testing.T, r release) {
		l, o, listen, site := newLedger(t), newStoredOrigin(t, r), testkit.Address(t), testkit.Address(t)
		registries, mirrors := l.withoutPorts()+"  - "+o.entry(testkit.Address(t))+"\n", fmt.Sprintf("mirrors:\n  - {name: api, listen: %q, address: \"http://%s\"}\n", listen, o.origin.address)
		// A leaf stores the settings of a mirror with a profile in a list of their own.
		if r.since(testkit.Release06) {
			registries += fmt.Sprintf("  - {name: site, type: http, profile: site, address: \"http://%s\", listen: %q}\n", o.origin.address, testkit.Address(t))
			mirrors += fmt.Sprintf("  - {name: site, listen: %q}\n", site)
		}
		// A leaf stores nothing for a credential that is kept separate.
		o.reads = slices.DeleteFunc(o.reads, func(s storedRead) bool { return slices.Contains(s.header, "Authorization") })
		member, leaf := r.startLeaf(t, registries, mirrors)
		all := names(2)
		servesAll := func() {
			t.Helper()
			for _, name := range all {
				leaf.gives("/v1/services/"+name, `"number"`)
			}
			o.isServedAt(listen)
			if page := storedReads[0]; r.since(testkit.Release06) {
				if got := o.read("http://" + site + page.path); got.body != page.body() {
					t.Errorf("the site: %v", got)
				}
			}
		}
		servesAll()
		leaf.awaitWritten(len(all) + len(o.reads))
		leaf.stop()
		member.stop()
		l.down()
		o.origin.down()

		leaf = leaf.upgraded()
		o.client.CloseIdleConnections()
		servesAll()
		member.upgraded()
		leaf.isSynced()
		servesAll()
	})
}

// A leaf of 0.9 hashes a URL only if its parent says so.
func TestALeafThatGoesBackToTheLastReleaseStoresNoSecret(t *testing.T) {
	withEachRelease(t, testkit.LastRelease, func(t *testing.T, r release) {
		const inQuery, inPath = "qzxjvkwpqzxjvkwp", "hgfdmnbchgfdmnbc"
		o, listen := newStoredOrigin(t, r), testkit.Address(t)
		o.origin.HandleFunc("/hooks/", func(http.ResponseWriter, *http.Request) {})
		mirrors := fmt.Sprintf("mirrors: [{name: api, listen: %q, address: \"http://%s\"}]\n", listen, o.origin.address)
		member, leaf := release{program: program}.startLeaf(t, "registries: ["+o.entry(testkit.Address(t))+"]\n", mirrors)

		leaf = leaf.rolledBack(r)
		leaf.isSynced()
		page := storedReads[0]
		if got := o.read("http://" + listen + page.path + "?api_key=" + inQuery); got.body != page.body() {
			t.Errorf("the read: %v", got)
		}
		if got := o.send(t.Context(), http.MethodPost, "http://"+listen+"/hooks/"+inPath, headerOf(), "{}"); got.status != http.StatusOK {
			t.Errorf("the write: %v", got)
		}
		leaf.awaitWritten(1)
		for _, n := range []*node{leaf, member} {
			n.Kill() // a stop could compress the store's log
			n.storesNone(inQuery, inPath)
		}
	})
}

// storesNone demands that no file of a node that has ended has one of the texts.
func (n *node) storesNone(texts ...string) {
	n.t.Helper()
	err := filepath.WalkDir(n.dataDir(), func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		for _, text := range texts {
			if strings.Contains(string(content), text) {
				n.t.Errorf("%s has %s", path, text)
			}
		}
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

func TestALeafComesBackWithTheTokenThatItGotUnderEachRelease(t *testing.T) {
	withEachRelease(t, testkit.Release04, func(t *testing.T, r release) {
		member, leaf := r.startLeaf(t, newLedger(t).withoutPorts(), "")
		member.obeys(asOperator(t, "token", "rotate", "leaf")...)
		testkit.Eventually(t, "the leaf needs its old token no more", func() error {
			if code, out, errs := commandOf(t, r.program, asOperator(t, "token", "rotate", "leaf", "--finish", "--address", member.admin)...); code != 0 {
				return fmt.Errorf("%s%s", out, errs)
			}
			return nil
		})
		leaf.stop()

		if member.upgraded().accepts("leaf-token") {
			t.Error("the token in the leaf's file is valid again")
		}
		leaf.upgraded().isSynced()
	})
}

// A node cannot rewrite a variable, so it keeps the changed key in its data directory.
func TestTheClusterKeyThatEachReleaseHasChangedStaysInUse(t *testing.T) {
	const variable, configured, changed = "CLUSTER_KEY_OF_THE_UPGRADE", "the-key-that-the-variable-has", "the-key-that-has-replaced-it"
	if err := os.Setenv(variable, configured); err != nil { // a parallel test cannot use t.Setenv, and no other reads this name
		t.Fatal(err)
	}
	withEachRelease(t, testkit.Release04, func(t *testing.T, r release) {
		peer, keys := testkit.Address(t), testkit.Files(t, "key", changed)
		gossip := "gossip: {peer_listen: %q, listen: %q, join: [%q], secret_file: %q}\n"
		n := r.start(t, loopback+fmt.Sprintf(gossip, peer, testkit.Address(t), peer, "${env."+variable+"}"))
		n.isSynced()
		n.obeys("keyring", "install", keys)
		n.obeys("keyring", "use", keys)
		n.obeys("keyring", "remove", testkit.Files(t, "key", configured))

		n.upgraded()
		start(t, strings.Replace(loopback, "edge-1", "edge-2", 1)+fmt.Sprintf(gossip, testkit.Address(t), testkit.Address(t), peer, keys)).sees(2)
	})
}

const passingHandler = `/* edgecache
name: pass
kind: handler
*/
export default { fetch: (request) => fetch(request) };`

// Any handler may be a guard, so a node must not forget that a mirror needs it.
func TestALeafKnowsTheHandlersOfEachReleaseWithoutItsParent(t *testing.T) {
	withEachRelease(t, testkit.Release05, func(t *testing.T, r release) {
		o, listen, page := newStoredOrigin(t, r), testkit.Address(t), storedReads[0]
		handler := fmt.Sprintf("filters: [{name: pass, plugin: %q, registries: [api]}]\n", testkit.Files(t, "pass.js", passingHandler))
		member, leaf := r.startLeaf(t, handler+"registries: ["+o.entry(testkit.Address(t))+"]\n", handler+fmt.Sprintf("mirrors: [{name: api, listen: %q}]\n", listen))
		answers := func(status int) {
			t.Helper()
			testkit.Eventually(t, fmt.Sprint("the leaf answers ", status), func() error {
				if got := o.read("http://" + listen + page.path); got.status != status || (got.body == page.body()) != (status == http.StatusOK) {
					return fmt.Errorf("%v", got)
				}
				return nil
			})
		}
		answers(http.StatusOK)
		leaf.awaitWritten(1)
		leaf.stop()
		member.stop()
		o.origin.down()

		leaf = leaf.upgraded()
		answers(http.StatusOK)
		leaf.stop()
		config, err := os.ReadFile(leaf.config)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, leaf.config, strings.Replace(string(config), handler, "", 1))
		leaf.again()
		answers(http.StatusServiceUnavailable)
	})
}
