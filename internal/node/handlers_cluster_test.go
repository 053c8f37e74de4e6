package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

// membersWith takes words like login:a/*+b,join, of which the first is this member. A dash has no
// handler, and "old" announces nothing.
func membersWith(words string) (members []duty.Member) {
	for i, word := range strings.Fields(words) {
		var handlers []web.Named
		for entry := range strings.SplitSeq(word, ",") {
			if name, globs, _ := strings.Cut(entry, ":"); name != "-" {
				handlers = append(handlers, web.Named{Name: name, Services: strings.FieldsFunc(globs, func(r rune) bool { return r == '+' })})
			}
		}
		m := duty.Member{Self: i == 0}
		if word != "old" {
			m.Said = &duty.Announcement{Plugins: append(handlerFingerprints(handlers, []string{"api"}), duty.Plugin{Name: "plugin zone"})}
		}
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
		"- h h old":            "",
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

func TestAMemberNeedsAHandlerUntilItHearsThatNobodyHasIt(t *testing.T) {
	before := lackedFacts(membersWith("- h h"), nil)
	for members, needs := range map[string]bool{
		"": true, "-": true, "- h": true, "- old old": true, "- h -": true, "h:a h": true, "- -": false, "h h": false, "h:a h:a": false,
	} {
		if got := lackedFacts(membersWith(members), before); len(got) > 0 != needs {
			t.Errorf("%q: %v", members, got)
		}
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
		third.willAnswer(t, "200 a b one", read)
		odd.reloadWith(t, member(first, a, b))
		odd.willAnswer(t, "200 a b one", read)
	}
}
