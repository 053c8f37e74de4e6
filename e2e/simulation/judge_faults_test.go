package simulation_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var plantFaults = flag.Bool("faults", false, "build the cache with planted faults, and demand that tests find them")

// A fault replaces a text that a file has once. In the new text, OLD stands for the old one, and
// FAULT for a condition that holds while the fault is chosen. So one build has all faults.
type fault struct{ name, file, old, new string }

const decide = "cache/internal/precedence/decide.go"

// simulatedFaults make a node give an answer that the judge calls wrong.
var simulatedFaults = []fault{
	{"a stale answer is an error", "cache/lookup.go",
		"settled := err == nil", "if FAULT && err == nil && a.Stale { a, err = registry.Answer{}, errOverrun }; OLD"},
	{"the disk returns nothing", "cache/disk_read.go",
		"r.filed = filed", "OLD; if FAULT { s = nil }"},
	{"a failure erases the record", "cache/entry_store.go",
		"n.noteUse(u, held, &r)\n\tn.ownReasons()", "if FAULT && n.rec != nil { n = &entry{staleReasons: &noReasons, key: key, size: charge(key, nil)}; es.disk.enqueueLocked(key, nil, 0) }; OLD"},
	{"the disk escapes invalidations", "cache/disk_read.go",
		"m = max(s.Mode, d.gens.ModeSince(s.Key, s.Record.Tags, s.AsOf()))", "OLD; if FAULT { m = s.Mode }"},
	{"a deletion only asks to verify", "cache/fence.go",
		"f.raiseKeyLocked(us, s, registry.ModeHard, a)", "if FAULT { f.raiseKeyLocked(us, s, registry.ModeVerify, a) } else { OLD }"},
	{"the disk undoes a deletion", decide,
		"case arriving.Via == Disk", "OLD && !FAULT"},
	{"a peer undoes a deletion", decide,
		"switch arriving.Via {", "if FAULT && deleted && fromMember(arriving) { return false }; OLD"},
	{"a parent undoes a deletion", decide,
		"case Parent:", "OLD if FAULT && deleted { return false };"},
	{"the older record of another parent wins", decide,
		"return lead > 0 && held.Usable", "OLD && !FAULT"},
	{"the response to an earlier request wins", decide,
		"return (arriving.Via == Origin", "OLD && !FAULT"},
	{"a leaf stores the response to an earlier request", decide,
		"passedOn := arriving.Via == Parent", "OLD && !FAULT"},
}

// replicationFaults are found by the script for replication.
var replicationFaults = []fault{
	{"a late copy undoes a purge", "cache/replicator_take.go",
		"reply := t.store(ctx, r, asOf)", "if FAULT { asOf = t.position() }; OLD"},
	{"a copy that waits for its stream outlasts a purge", "cache/replicator.go",
		"synced := rp.cluster.Synced()", "if FAULT { readAt = rp.position() }; OLD"},
	{"a new response gets no replica", "cache/replicator_offer.go",
		"lag := placement.Lag(e.windows.Serve)", "if FAULT { return }; OLD"},
	{"a new member is not filled", "cache/replicator.go",
		"case since < p.since", "OLD || FAULT"},
}

// siteFaults are found by the model of a web site.
var siteFaults = []fault{
	{"a private page is shared", "mirror/upstream/freshness.go",
		"cc.Private || !o.Strict && said.AnyPrivate", "(OLD) && !FAULT"},
	{"hosts share their entries", "mirror/name.go",
		"case f.Name == contentField && h.hasKey():", `case FAULT && f.Name == "Host": ; OLD`},
	{"languages share their entries", "mirror/selection.go",
		"if len(text) == 0", "OLD || FAULT"},
	{"a user gets the visitors' page", "mirror/server/read_cookie.go",
		"c.useOf(got.Record, true, true) == variant.AsHit", "(OLD || FAULT)"},
	{"the stranger fetches nothing", "mirror/stranger/stranger.go",
		"case len(s.queue) >= maxViews", "OLD || FAULT"},
	{"the stranger repeats any link", "mirror/stranger/published.go",
		"!v.Declared && !s.isPublished(v, robots)", "OLD && !FAULT"},
	{"one visitor's 5xx is an outage", "mirror/stranger/check.go",
		"if s.down || s.pause > 0", "OLD || FAULT"},
	{"an implicit purge reaches the other host", "mirror/implicit_purge.go",
		`if pair != ""`, "OLD && !FAULT"},
	{"one visitor's refusal counts for all", "cache/mirror_implicit_purge.go",
		"return !r.unchanged", "if FAULT { return true }; OLD"},
	{"an implicit purge spares other languages", "cache/mirror_variants.go",
		"vs.siblings = true", "OLD && !FAULT"},
	{"a refresh tells the stranger nothing", "cache/mirror_implicit_purge.go",
		"if w.isNews && refused", "OLD && !FAULT"},
	{"a repeated refusal is no news", "cache/mirror_implicit_purge.go",
		"u.naming().Website && refused", "OLD && !FAULT"},
	{"a second refusal is not checked", "mirror/server/stranger_view.go",
		"case effect == variant.Verify && in.fields.AreStrangers()", "OLD && !FAULT"},
}

// freezeFaults are found by the script for freezes.
var freezeFaults = []fault{
	{"the earlier of two freezes wins", "node/freeze/state.go",
		"return cmp.Compare(b.ID, a.ID)", "if FAULT { a, b = b, a }; OLD"},
	{"an end spares the wider freezes", "node/freeze/state.go",
		"return f.ID < e.Thawed", "OLD && !FAULT"},
	{"a freeze never ends by itself", "node/freeze/keeper.go",
		"func (k *Keeper) expire() (pause time.Duration) {", "OLD if FAULT { return 0 };"},
	{"a change is not kept", "cache/entry_store.go",
		"if e.known() {\n\t\tes.endings.noteReplacedLocked", "if e.known() && !FAULT {\n\t\tes.endings.noteReplacedLocked"},
	{"a deletion ends the history", "cache/fence.go",
		"f.endings.noteDeletedLocked(s.Key, at)", "if !FAULT { OLD }"},
	{"a hard invalidation leaves a name frozen", "node/freeze/keeper.go",
		"k.takeOut(selectors, inv.At, inv.Seq == 0)", "if !FAULT { OLD }"},
	{"a hard invalidation spares the history", "node/freeze/keeper.go",
		"if len(selectors) > 0 && k.History != nil", "OLD && !FAULT"},
	{"a restart forgets the freezes", "node/freeze/keeper.go",
		"k.restore()", "if !FAULT { OLD }"},
	{"a freeze is not stored", "node/freeze/records.go",
		"if h == nil {", "if h == nil || FAULT {"},
	{"a member that was cut off trusts its state", "node/freeze/keeper.go",
		"if !has {", "if !has && !FAULT {"},
	{"a leaf trusts its state", "node/freeze/leaf.go",
		"n.IsBehind || n.Newest > newest || isFirst && n.Newest < newest", "(OLD) && !FAULT"},
	{"a parent that is cut off takes a leaf back", "node/freeze/leaf.go",
		"hasAllMarks && !n.IsBehind", "OLD || FAULT && p.standing == ahead"},
	{"an end leaves its records frozen", "cache/freeze.go",
		"rec != nil && !wanted[n]", "OLD && !FAULT"},
	{"an end leaves the index low", "cache/freeze.go",
		"if least == nil ||", "OLD FAULT ||"},
}

// tabledFaults remove the other rules of precedence.Decide. The simulation misses them, so TestDecide
// must find them.
var tabledFaults = []fault{
	{"the older copy of a peer wins", decide,
		"return lead >= 0", "OLD && !FAULT"},
	{"an overtaken fetch wins", decide,
		"held.AsOf > arriving.AsOf", "OLD && !FAULT"},
	{"the earlier answer of a parent wins", decide,
		"held.Turn.Order > arriving.Turn.Order", "OLD && !FAULT"},
	{"a purged answer is stored", decide,
		"arriving.Mode == registry.ModeHard", "OLD && !FAULT"},
	{"late word of a deletion wins", decide,
		"return lead >= clockSlack", "OLD && !FAULT"},
	{"an invalidated absence yields to a copy", decide,
		"if deleted && arriving.Via == Peer", "OLD && !FAULT"},
	{"a copy that is older than the evicted one is not served", decide,
		"case held.Via == Disk", "OLD && !FAULT"},
	{"a first answer has an opponent", decide,
		"case held.State == Unknown", "OLD && !FAULT"},
	{"the older state of a cache in between wins", decide,
		"return lead >= relaySlack", "OLD && !FAULT"},
	{"a partial answer wins", decide,
		"if arriving.Partial", "OLD && !FAULT"},
	{"a lower revision wins", decide,
		"case order < 0", "OLD && !FAULT"},
	{"a higher revision is not noticed", decide,
		"case order > 0", "OLD && !FAULT"},
}

// faultVariable is the environment variable that has the name of the chosen fault.
const faultVariable = "PLANTED_FAULT"

// overlayOfFaults returns a file for `go test -overlay`.
func overlayOfFaults(t *testing.T) string {
	sources := map[string]string{}
	for _, f := range slices.Concat(simulatedFaults, replicationFaults, siteFaults, freezeFaults, tabledFaults) {
		path := testkit.InRepository(t, f.file)
		original, err := os.ReadFile(path)
		if err != nil {
			t.Fatalf("the fault %q needs another place: %v", f.name, err)
		}
		source := cmp.Or(sources[path], string(original))
		if n := strings.Count(source, f.old); n != 1 {
			t.Fatalf("%s has %q %d times; give the fault %q a text that it has once", f.file, f.old, n, f.name)
		}
		planted := strings.NewReplacer("OLD", f.old, "FAULT", fmt.Sprintf("(plantedFault == %q)", f.name)).Replace(f.new)
		sources[path] = strings.Replace(source, f.old, planted, 1)
		dir := filepath.Dir(path)
		sources[filepath.Join(dir, "planted.go")] = fmt.Sprintf("package %s\nimport \"os\"\nvar plantedFault = os.Getenv(%q)\n", filepath.Base(dir), faultVariable)
	}
	dir, replaced := t.TempDir(), map[string]string{}
	for path, source := range sources {
		if _, err := parser.ParseFile(token.NewFileSet(), path, source, 0); err != nil {
			t.Fatalf("a fault no longer fits its place: %v", err)
		}
		replaced[path] = filepath.Join(dir, fmt.Sprint(len(replaced), ".go"))
		testkit.WriteFile(t, replaced[path], source)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, filepath.Join(dir, "overlay.json"), string(overlay))
	return filepath.Join(dir, "overlay.json")
}

func TestEachPlantedFaultHasItsPlace(t *testing.T) { overlayOfFaults(t) }

func TestPlantedFaultsAreFound(t *testing.T) {
	if !*plantFaults {
		t.Skip("`.ci/run long` runs this test, with -faults")
	}
	overlay := overlayOfFaults(t)
	// A run ends at its first wrong answer, so only a fault that is missed costs all seeds.
	demand(t, overlay, ".", simulatedFaults, `(?s)(seed \d+).*?The last answer is wrong`, "-test.run=^TestNoNodeGivesAWrongAnswer$", "-seeds=280")
	demand(t, overlay, ".", replicationFaults, `(?s)(seed \d+).*?The last answer is wrong`, "-test.run=^TestAClusterLosesNothingWithOneMember$", "-seeds=280")
	demand(t, overlay, ".", siteFaults, `(?s)FAIL: (\w+/\S+).*?The last answer is wrong`, "-test.run=^TestASite", "-seeds=1000")
	demand(t, overlay, ".", freezeFaults, `(?s)(seed \d+).*?The last answer is wrong`, "-test.run=^TestAllSyncedNodesFollowEachFreeze$", "-seeds=280")
	demand(t, overlay, testkit.InRepository(t, filepath.Dir(decide)), tabledFaults, `: (.*): got verdict`, "-test.run=^TestDecide$")
}

// demand builds the tests of a folder with the overlay, and demands that each fault makes them fail.
// symptom is a pattern for their output, whose group names the case.
func demand(t *testing.T, overlay, dir string, faults []fault, symptom string, args ...string) {
	program := filepath.Join(t.TempDir(), "planted.test")
	build := exec.CommandContext(t.Context(), testkit.InRepository(t, "scripts", "go"), "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", program, dir)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the faults do not compile: %v\n%s", err, out)
	}
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			run := exec.CommandContext(t.Context(), program, slices.Concat(args, []string{"-test.failfast"})...)
			run.Env = append(os.Environ(), faultVariable+"="+f.name)
			out, err := run.CombinedOutput()
			found := regexp.MustCompile(symptom).FindSubmatch(out)
			if err == nil || found == nil {
				t.Fatalf("the fault was not found (%v):\n%s", err, out)
			}
			t.Logf("found by %s", found[1])
		})
	}
}
