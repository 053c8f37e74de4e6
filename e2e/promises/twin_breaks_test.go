//go:build linux

package promises_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var breaksEnabled = flag.Bool("twin.breaks", false, "build a node with deliberate faults, and demand that the twins find them")

// breaks are deliberate faults. Each adds a statement to one file of the program.
var breaks = []struct {
	name, file, after, statement string
	twin, symptom                string // the case that must fail, and a pattern for what it reports
}{
	{"a mirror drops If-Match from writes", "mirror/server/pass.go",
		"Reads: c.queries()}", `if !r.reads() { whole.Fields.Del("If-Match") }`,
		"twin/http-transitions/one", `"If-Match".*\s+directly: 412 .*\s+through edge-1: 200 `},
	{"an origin that is back waits out the back-off", "cache/internal/health/admit.go",
		"takeTryLocked(now time.Duration, b Backoff) Gate {", "return Hold",
		"twin/http-transitions/one", "the node goes on backing off"},
	{"a write to Consul leaves the old answer for an outage", "http/forward.go",
		"Replaced(changed []registry.Selector) {", "c.Invalidate(changed); return",
		"twin/consul-transitions/one", `directly: no answer.*\s+through edge-1: 200 `},
	{"a replica takes a late copy for a new one", "cache/replicator_take.go",
		"r reply, asOf registry.Position) placement.Reply {", "asOf = t.gens.Position()",
		"replication/races/members", `edge-\d serves /.*, which was read at`},
}

// overlayOfBreaks returns a file for `go build -overlay`.
func overlayOfBreaks(t *testing.T) string {
	replaced := map[string]string{}
	for _, b := range breaks {
		path := testkit.InRepository(t, b.file)
		source, err := os.ReadFile(path)
		if err != nil || strings.Count(string(source), b.after) != 1 {
			t.Fatalf("%s must have %q once, or the break %q needs another place: %v", b.file, b.after, b.name, err)
		}
		replaced[path] = filepath.Join(t.TempDir(), "broken.go")
		testkit.WriteFile(t, replaced[path], strings.Replace(string(source), b.after, b.after+"\n"+b.statement, 1))
	}
	return testkit.Files(t, "overlay.json", text(object{"Replace": replaced}))
}

func TestEachDeliberateBreakHasItsPlace(t *testing.T) { overlayOfBreaks(t) }

func TestTwinsFindDeliberateBreaks(t *testing.T) {
	if !*breaksEnabled {
		t.Skip("`make twins` runs this test")
	}
	broken := filepath.Join(t.TempDir(), "edgecache")
	if err := testkit.BuildNode(broken, "-overlay", overlayOfBreaks(t)); err != nil {
		t.Fatal(err)
	}
	for _, b := range breaks {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			var out []byte
			for seed := 1; seed <= 3; seed++ { // a back-off can end by chance just when the origin returns
				var err error
				out, err = exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestPromises$", "-test.v", "-promises",
					"-program", broken, "-case", b.twin, fmt.Sprint("-seed=", seed)).CombinedOutput()
				if err != nil && regexp.MustCompile(b.symptom).Match(out) {
					t.Logf("found with seed %d", seed)
					return
				}
			}
			t.Errorf("%s does not report %s:\n%s", b.twin, b.symptom, out)
		})
	}
}
