package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

// membersWith takes words like login:a/*+b,join, of which the first is this member. A dash has no
// handler.
func membersWith(words string) (members []ownership.Member) {
	for i, word := range strings.Fields(words) {
		var handlers []web.Named
		for entry := range strings.SplitSeq(word, ",") {
			if name, globs, _ := strings.Cut(entry, ":"); name != "-" {
				handlers = append(handlers, web.Named{Name: name, Services: strings.FieldsFunc(globs, func(r rune) bool { return r == '+' })})
			}
		}
		m := ownership.Member{Self: i == 0, Synced: true}
		m.Said = &ownership.Announcement{Registries: []ownership.Capability{{Name: "api"}}, Plugins: append(handlerFingerprints(handlers, []string{"api"}), ownership.Plugin{Name: "plugin zone"})}
		members = append(members, m)
	}
	return members
}

func TestAMemberNeedsTheHandlersPathsAndOrderOfMostMembers(t *testing.T) {
	for members, want := range map[string]string{
		"- h h":                "[{h [*]}]",
		"h h h":                "",
		"- h -":                "",
		"h h -":                "",
		"- h":                  "",
		"- h h -":              "",
		"- h,x h,y":            "[{h [*]}]",
		"- h:a h:b":            "[{h []}]",
		"h:a h:a+b h:b+a":      "[{h [a b]}]",
		"h:a h:a+b/* h":        "[{h [a b/*]}]",
		"h:a h:a h":            "",
		"h:a* h:a/* h:a/*":     "",
		"b,a a,b a,b":          "[{a [*]} {b [*]}]",
		"b,a b,a a,b":          "",
		"b z,b z,b":            "[{z [*]} {b [*]}]",
		"own,a,own2,b a,b a,b": "",
	} {
		list, got := membersWith(members), ""
		chain := announcedChains(list[0].Said)["api"]
		for _, f := range lackedFacts(list, nil) {
			chain = f.addTo(chain)
			got = strings.ReplaceAll(fmt.Sprint(chain), " true", "")
		}
		if got != want {
			t.Errorf("%s: needs %q, want %q", members, got, want)
		}
	}
}

func TestANewMemberHasNoVoteAgainstTheHandlersOfTheOthers(t *testing.T) {
	for members, needs := range map[string]bool{"- h": true, "- h h -": true, "- h -": false, "h -": false, "h h": false, "-": false} {
		if got := lackedFacts(membersWith(members), []handlerFact{{}}); len(got) > 0 != needs {
			t.Errorf("%q: %v", members, got)
		}
	}
}

func TestAMemberNeedsAHandlerUntilItHearsThatNobodyHasIt(t *testing.T) {
	before := lackedFacts(membersWith("- h h"), nil)
	for members, needs := range map[string]bool{
		"": true, "-": true, "- h": true, "- h -": true, "h:a h": true, "- -": false, "h h": false, "h:a h:a": false,
	} {
		if got := lackedFacts(membersWith(members), before); len(got) > 0 != needs {
			t.Errorf("%q: %v", members, got)
		}
	}
}

func TestANodeThatIsNotSyncedEndsNoNeedForAHandlerUnlessItServesTheMirror(t *testing.T) {
	before, members := lackedFacts(membersWith("- h h"), nil), membersWith("- -")
	if members[1].Synced = false; len(lackedFacts(members, before)) == 0 {
		t.Error("a newcomer has opened the mirror")
	}
	if members[1].Said.Serves = []string{"api"}; len(lackedFacts(members, before)) > 0 {
		t.Error("the mirror stays closed, though another member serves it")
	}
}

func TestAMemberNeedsNoOrderThatMostHaveReversed(t *testing.T) {
	before := lackedFacts(membersWith("a,b b,a b,a"), nil)
	for members, needs := range map[string]bool{"a,b": true, "a,b b,a": true, "a,b a,b b,a": false} {
		if got := lackedFacts(membersWith(members), before); len(got) > 0 != needs {
			t.Errorf("%q: %v", members, got)
		}
	}
}

func TestAMemberWhoseHandlersGuardLessRefusesTheMirror(t *testing.T) {
	t.Parallel()
	origin, first := newStoreOrigin(t), testkit.Address(t)
	a, b := fmt.Sprintf("name: a, plugin: %q", handlerFile(t, "a")), fmt.Sprintf("name: b, plugin: %q", handlerFile(t, "b"))
	member := func(peer string, entries ...string) string {
		return openPort + fmt.Sprintf("gossip: {peer_listen: %q, listen: \"127.0.0.1:0\", join: [%q]}\nregistries: [%s]\nfilters: [{%s}]\n",
			peer, first, mirrorEntry("api", origin.URL, "127.0.0.1:0"), strings.Join(entries, "}, {"))
	}
	odd := openFleetNode(t, "odd", member(first, a, b))
	openFleetNode(t, "second", member("127.0.0.1:0", a, b))
	third := openFleetNode(t, "third", member("127.0.0.1:0", a, b))
	const read = "GET /a?max-age=60"
	for _, entries := range [][]string{{b}, {a + ", services: [x]", b}, {b, a}} {
		odd.reloadWith(t, member(first, entries...))
		odd.willAnswer(t, "503 handler", read)
		odd.compareHandlers(membersWith("a,b a,b a,b")) // its own announcement is still that from before the reload
		odd.mustAnswer(t, "503 handler", read)
		third.willAnswer(t, "200 a b one", read)
		odd.reloadWith(t, member(first, a, b))
		odd.willAnswer(t, "200 a b one", read)
	}
}

// memberOf returns the configuration of a member with one mirror.
func memberOf(origin, peer string, join ...string) string {
	return openPort + fmt.Sprintf("gossip: {peer_listen: %q, listen: \"127.0.0.1:0\", join: [\"%s\"]}\nregistries: [%s]\n",
		peer, strings.Join(join, `", "`), mirrorEntry("api", origin, "127.0.0.1:0"))
}

// joined waits until a member has been synced and has heard its cluster. An answer of its mirror does
// not show that, because a member that is slow to enter serves on the word of an older one.
func (f fleetNode) joined(t *testing.T) fleetNode {
	t.Helper()
	testkit.Until(t, "a member that is no longer new", func() bool {
		f.reloading.Lock()
		defer f.reloading.Unlock()
		return !isUnheard(f.peerHandlers)
	})
	return f
}

func TestANewMemberServesNoMirrorBeforeItKnowsTheHandlersOfItsCluster(t *testing.T) {
	t.Parallel()
	origin, first, later := newStoreOrigin(t), testkit.Address(t), testkit.Address(t)
	guard := fmt.Sprintf("filters: [{name: guard, plugin: %q}]\n", handlerFile(t, "guarded"))
	const read, anyPort = "GET /a?max-age=60", "127.0.0.1:0"
	refusesUntilItLacksTheGuard := func(n fleetNode) {
		t.Helper()
		testkit.Until(t, "the need for the handler", func() bool {
			got, _ := exchange(n.Status().Mirrors[0].Listen, read)
			if strings.HasPrefix(got, "200") {
				t.Fatalf("%s answers %q", n.options.Name, got)
			}
			return strings.Contains(got, `the handler "guard"`)
		})
	}
	openFleetNode(t, "first", memberOf(origin.URL, first, first)+guard).willAnswer(t, "200 guarded one", read)
	near := openFleetNode(t, "near", memberOf(origin.URL, anyPort, first)) // one against one
	refusesUntilItLacksTheGuard(near)
	refusesUntilItLacksTheGuard(near.joined(t))
	openFleetNode(t, "second", memberOf(origin.URL, anyPort, first)+guard).joined(t).willAnswer(t, "200 guarded one", read)
	openFleetNode(t, "third", memberOf(origin.URL, anyPort, first)+guard).joined(t).willAnswer(t, "200 guarded one", read)
	near.Close()

	far := openFleetNode(t, "far", memberOf(origin.URL, anyPort, later))
	far.mustAnswer(t, "503 this member is new", read)
	far = far.restarted(t)
	far.mustAnswer(t, "503 this member is new", "PUT /b two")
	far.awaitProblem(t, "mirror api: this member is new")
	leaf := openFleetNode(t, "leaf", fmt.Sprintf("%sparent: {address: [%q]}\nmirrors: [{name: api, listen: %q, address: %q}]\n", openPort, far.Addrs().Peer, anyPort, origin.URL))
	if told := far.exportConfig(&link.Rights{}); told != nil { // leaves can connect a moment before it has heard the others
		t.Errorf("a leaf would learn %s", told)
	}
	openFleetNode(t, "bridge", memberOf(origin.URL, later, first)+guard)
	refusesUntilItLacksTheGuard(leaf)
	refusesUntilItLacksTheGuard(far)

	far.joined(t).Close()
	again, err := New(far.config, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if in, _ := again.inheritedMirror("api"); len(in.Handlers) != 1 { // the port for leaves opens before the mirrors
		t.Errorf("after a restart, leaves would first learn the handlers %v", in.Handlers)
	}
}

func TestANewMemberWithAMirrorIsUnreadyUntilItHasJoinedOrItsTimeIsUp(t *testing.T) {
	t.Parallel()
	origin, first, second := newStoreOrigin(t), testkit.Address(t), testkit.Address(t)
	founder := func(name, peer, readyAfter string) fleetNode {
		f := fleetNode{file: filepath.Join(t.TempDir(), "edgecache.yaml"),
			head: fmt.Sprintf("node: {name: %s, data_dir: %q, ready_after: %s}\nadmin: {listen: \"127.0.0.1:0\"}\nstore: {min_free: 0%%}\n", name, t.TempDir(), readyAfter)}
		return f.opened(t, memberOf(origin.URL, peer, first, second))
	}
	hasty := founder("hasty", "127.0.0.1:0", "1ms")
	testkit.Until(t, "the end of node.ready_after", func() bool { return hasty.Status().Ready })
	hasty.mustAnswer(t, "503 this member is new", "GET /a")
	hasty.Close()

	one := founder("one", first, "1h")
	if testkit.Until(t, "the first load", one.cache.Loaded); one.Status().Ready {
		t.Error("a founder that refuses its mirror is ready")
	}
	for _, n := range []fleetNode{one, founder("two", second, "1h")} {
		n.willAnswer(t, "200 one", "GET /a")
		testkit.Until(t, "a ready founder", func() bool { return n.Status().Ready })
	}
}

func TestANodeThatHasServedAMirrorServesItsCopiesWithoutTheOtherMembers(t *testing.T) {
	t.Parallel()
	const read = "GET /a?max-age=3600"
	for _, was := range []string{"a member", "a member of an older release", "alone"} {
		t.Run(was, func(t *testing.T) {
			t.Parallel()
			origin, first := newStoreOrigin(t), testkit.Address(t)
			member := memberOf(origin.URL, "127.0.0.1:0", first)
			var n fleetNode
			if was == "alone" {
				n = openFleetNode(t, "n", openPort+"registries: ["+mirrorEntry("api", origin.URL, "127.0.0.1:0")+"]\n")
				n.mustAnswer(t, "200 one", read)
			} else {
				other := openFleetNode(t, "other", memberOf(origin.URL, first, first))
				n = openFleetNode(t, "n", member).joined(t)
				n.willAnswer(t, "200 one", read)
				other.Close()
			}
			if was == "a member of an older release" {
				if err := os.Remove(filepath.Join(n.options.DataDir, neededHandlersFile)); err != nil {
					t.Fatal(err)
				}
			}
			origin.Close()
			n.Close()
			n.opened(t, member).mustAnswer(t, "200 one", read)
		})
	}
}
