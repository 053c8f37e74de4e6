package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// changingRegistry returns the section of a registry apps, and a function that gives its service web another instance.
func changingRegistry(t *testing.T) (section string, put func(id string)) {
	file := testkit.Files(t, "apps.yaml", "")
	put = func(id string) {
		testkit.WriteFile(t, file, fmt.Sprintf("services: [{name: web, instances: [{id: %s, address: 10.0.0.1, port: 80}]}]\n", id))
	}
	put("first")
	return fmt.Sprintf("registries: [{name: apps, type: file, path: %q, warm: all}]\n", file), put
}

func (n *node) isFrozenAt(id string) {
	n.t.Helper()
	if a := n.get("/v1/services/web"); a.ids() != id || !a.detail("frozen") {
		n.t.Errorf("want the frozen instance %s: %v", id, a)
	}
}

func TestAFreezeOfEachReleaseGoesOnAlsoOnALeaf(t *testing.T) {
	withEachRelease(t, testkit.Release08, func(t *testing.T, r release) {
		apps, put := changingRegistry(t)
		member, leaf := r.startLeaf(t, apps, "")
		leaf.has("web", "first")
		member.obeys(asOperator(t, "freeze", "--registry", "apps", "--wait", "fleet")...)
		put("second")
		leaf.stop()
		member.stop()

		leaf = leaf.upgraded()
		leaf.isFrozenAt("first")
		member = member.upgraded()
		leaf.isSynced()
		if out := member.obeys(asOperator(t, "status")...); !strings.Contains(out, "a freeze serves apps") {
			t.Errorf("the member has no freeze:\n%s", out)
		}
		if _, err := os.Stat(filepath.Join(member.dataDir(), "freezes")); !os.IsNotExist(err) {
			t.Errorf("the freeze has not moved into the store: %v", err)
		}
		leaf.isFrozenAt("first")
		member.obeys(asOperator(t, "unfreeze", "--registry", "apps")...)
		leaf.has("web", "second")
	})
}

// The store has a record for the freeze, and one for each command or invalidation that has taken a name out of it.
func TestTheNamesThatEachReleaseHasTakenOutOfAFreezeStayOut(t *testing.T) {
	withEachRelease(t, testkit.Release09, func(t *testing.T, r release) {
		all, file := []string{"web", "thawed", "erased", "later"}, testkit.Files(t, "apps.yaml", "")
		put := func(id string) {
			text := "services:\n"
			for _, name := range all {
				text += fmt.Sprintf("- {name: %s, instances: [{id: %s, address: 10.0.0.1, port: 80}]}\n", name, id)
			}
			testkit.WriteFile(t, file, text)
		}
		put("first")
		n := r.start(t, loopback+fmt.Sprintf("registries: [{name: apps, type: file, path: %q, warm: all}]\n", file))
		for _, name := range all {
			n.has(name, "first")
		}
		n.obeys("freeze", "--registry", "apps")
		put("second")
		n.obeys("unfreeze", "thawed", "--registry", "apps")
		n.obeys("invalidate", "erased", "--registry", "apps", "--mode", "hard")
		n.Kill()

		n = n.upgraded()
		n.isFrozenAt("first")
		n.has("thawed", "second")
		n.has("erased", "second")
		n.gives("/v1/services/later", `"first"`)
		if r.commit != testkit.LastRelease {
			return
		}
		n.obeys("unfreeze", "later", "--registry", "apps")
		n = n.rolledBack(r)
		n.isFrozenAt("first")
		for _, name := range all[1:] {
			n.has(name, "second")
		}
	})
}

func TestAFreezeOutlastsARollingUpgradeFromTheLastRelease(t *testing.T) {
	withEachRelease(t, testkit.LastRelease, func(t *testing.T, r release) {
		apps, put := changingRegistry(t)
		members := r.startMembers(t, apps)
		allHave := func(id string) {
			for _, n := range members {
				n.has("web", id)
			}
		}
		areFrozenAt := func(id string) {
			t.Helper()
			for _, n := range members {
				n.awaits("the freeze has come", "/v1/services/web", func(a *answer) bool { return a.ids() == id && a.detail("frozen") })
			}
		}
		frozen := "first"
		allHave(frozen)
		members[0].obeys("freeze", "--registry", "apps")
		areFrozenAt(frozen)
		for i := range members {
			next := fmt.Sprint("after-", i)
			put(next)
			members[i] = members[i].upgraded()
			members[i].isFrozenAt(frozen)
			areInStep(members)
			areFrozenAt(frozen)

			// The programs take turns, so each command goes from the older to the newer one, and the other way.
			members[2*i%3].obeys("unfreeze", "--registry", "apps")
			allHave(next)
			members[2-2*i%3].obeys("freeze", "--registry", "apps")
			frozen = next
			areFrozenAt(frozen)
		}
		put("last")
		for _, n := range members {
			n.Kill()
		}
		members[0].upgraded().isFrozenAt(frozen)
	})
}

func TestAFreezeGoesBackIntoTheHistoryOfEachRelease(t *testing.T) {
	withEachRelease(t, testkit.Release08, func(t *testing.T, r release) {
		apps, put := changingRegistry(t)
		n := r.start(t, loopback+apps)
		n.has("web", "first")
		minute := time.Now().Truncate(time.Minute).Add(time.Minute) // a history has only full minutes
		<-time.After(time.Until(minute))
		put("second")
		n.has("web", "second")

		n = n.upgraded()
		n.has("web", "second")
		var history registry.ServiceHistory
		a := n.ask(http.MethodGet, "/v1/service-history?registry=apps", "")
		if err := json.Unmarshal(a.body, &history); err != nil || history.Since.IsZero() || history.Since.After(minute) {
			t.Errorf("the history does not reach back to %v: %v", minute, a)
		}
		n.obeys("freeze", "--registry", "apps", "--at", minute.UTC().Format("2006-01-02T15:04Z"))
		n.isFrozenAt("first")
	})
}
