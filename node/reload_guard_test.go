package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestATightenedGuardRunsOrTheNodeIsDegraded(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	guard := func(first string) string {
		return "export default { fetch(request, env, ctx) { " + first + "; return ctx.admit(); } };"
	}
	file := testkit.Files(t, "guard.js", guard(""))
	n := openFleetNode(t, "n", openPort+fmt.Sprintf("registries: [%s]\nfilters: [{name: g, plugin: %q}]\n", mirrorEntry("api", originOf(t, "one"), "127.0.0.1:0"), file))
	expect := func(answer string, outdated bool) {
		t.Helper()
		n.mustAnswer(t, answer, "GET /a")
		if faults := n.Status().Faults; (fault.Select(faults, "g", fault.PluginOutdated) != nil) != outdated {
			t.Fatalf("faults: %v", faults)
		}
	}
	load := func(first string) error {
		testkit.WriteFile(t, file, guard(first))
		return n.reloadPlugin("g", false)
	}
	expect("200 one", false)
	if err := load(`return new Response("revoked", {status: 403})`); err != nil {
		t.Fatal(err)
	}
	expect("403 revoked", false)
	if got := n.Plugins()[0].Warning; !strings.Contains(got, "refuses 1 of 1") {
		t.Errorf("the warning is %q", got)
	}

	if err := load(`throw new Error("revoked")`); err == nil || !strings.Contains(err.Error(), "a restart takes the file") {
		t.Fatalf("a version that fails: %v", err)
	}
	expect("403 revoked", true)
	n = n.restarted(t)
	expect("502 has failed", false)

	if err := load(""); err != nil {
		t.Fatal(err)
	}
	expect("200 one", false)
}
