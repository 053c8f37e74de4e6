package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestANewMemberWithoutAMajorityNeedsEachHandlerOfWhichItHasHeard(t *testing.T) {
	for members, lacks := range map[string]bool{"- -": false, "h h": false, "h -": false, "- - - h": true, "h:a h": true, "a,b b,a": true} {
		heard := membersWith(members)
		own := announcedChains(heard[0].Said)
		if _, vouched := afterVouching(heard, own, []handlerFact{{}}, nil); len(vouched) > 0 {
			t.Errorf("%q: %q, though nobody vouches", members, vouched)
		}
		heard[1].Said.Serves = []string{"api"}
		lacked, vouched := afterVouching(heard, own, []handlerFact{{}}, nil)
		lacked, vouched = afterVouching(heard[:1], own, lacked, vouched) // the others have fallen silent
		if !isUnheard(lacked) || len(lacked) > 1 != lacks || len(vouched) != 1 {
			t.Errorf("%q: lacks %v, vouched for %q", members, lacked, vouched)
		}
	}
}

func TestANewMemberWithoutAMajorityRefusesOnlyForAGuard(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	const read, anyPort, refusal = "GET /a?max-age=60", "127.0.0.1:0", `the handler "guard"`
	for _, survivor := range []string{"has no guard", "has a guard", "lacks a guard"} {
		t.Run(survivor, func(t *testing.T) {
			t.Parallel()
			origin, first, second := newStoreOrigin(t), testkit.Address(t), testkit.Address(t)
			guard := fmt.Sprintf("filters: [{name: guard, plugin: %q}]\n", handlerFile(t, "guarded"))
			willSay := func(n fleetNode, want string) {
				t.Helper()
				testkit.Until(t, n.options.Name+" says "+want, func() bool {
					got, _ := exchange(n.Status().Mirrors[0].Listen, read)
					if want == refusal && strings.HasPrefix(got, "200") {
						t.Fatalf("%s answers %q", n.options.Name, got)
					}
					return strings.Contains(got, want)
				})
			}
			ofDead, ofOld, oldSays := guard, guard, "200 guarded one"
			switch survivor {
			case "has no guard":
				ofDead, ofOld, oldSays = "", "", "200 one"
			case "lacks a guard":
				ofOld, oldSays = "", refusal
			}
			dead := openFleetNode(t, "dead", memberOf(origin.URL, first, first)+ofDead)
			willSay(dead, "200 ")
			old := openFleetNode(t, "old", memberOf(origin.URL, second, first)+ofOld).joined(t)
			willSay(old, oldSays)
			dead.Close()

			n := openFleetNode(t, "new", memberOf(origin.URL, anyPort, second))
			if survivor == "lacks a guard" {
				testkit.Until(t, "the announcement", func() bool { return len(n.gossip.Ownership().Members()) == 2 })
				n.followVouching(n.gossip.Ownership().Members())
				n.mustAnswer(t, "503 this member is new", read)
				old.mustAnswer(t, "503 "+refusal, read)
				return
			}
			if survivor == "has no guard" {
				willSay(n, "200 one")
				old.reloadWith(t, memberOf(origin.URL, second, first)+guard)
				n.willAnswer(t, "503 handler", read)
			}
			willSay(n, refusal)
			n.reloadWith(t, memberOf(origin.URL, anyPort, second)+guard)
			willSay(n, "200 guarded one")
		})
	}
}
