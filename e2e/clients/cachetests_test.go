package clients_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var checkout = flag.String("cachetests", "", "the `folder` of a checkout of cache-tests to score")

// These are the keys of the mirror. The suite numbers its requests in headers, and names them. Without
// forward, each request would have an entry of its own.
const (
	defaultKeys = "forward: [Req-Num, Test-Name]"
	strictKeys  = defaultKeys + ", strict: true"
)

func TestAStrictMirrorFailsOnlyTheExpectedCacheTests(t *testing.T) {
	t.Parallel()
	run := startCacheTests(t, testkit.Installed(t, "cache-tests", "node_modules", "http-cache-tests"), strictKeys)
	expected := expectedFailures(t)
	results := run()
	for id := range expected {
		if _, ok := results[id]; !ok {
			t.Errorf("the suite has no test %s", id)
		}
	}
	surprises := func() (ids []string) {
		for id, r := range results {
			if r.Kind != "check" && (r.Failure != "") != expected[id] { // a check has no right answer
				ids = append(ids, id)
			}
		}
		return ids
	}
	// The suite has TTLs of seconds, which end too early on a machine that stalls.
	for try := 0; try < 3 && len(surprises()) > 0; try++ {
		t.Logf("once more: %s", surprises())
		maps.Copy(results, run(surprises()...))
	}
	for _, id := range surprises() {
		if expected[id] {
			t.Errorf("%s passes; take it off testdata/cache-tests.txt", id)
		} else {
			t.Errorf("%s: %s", id, results[id].Failure)
		}
	}
	t.Log(results.score())
}

func TestTheScoresOfACheckoutOfCacheTests(t *testing.T) {
	if *checkout == "" {
		t.Skip("this is a measurement, which needs -cachetests")
	}
	for name, keys := range map[string]string{"strict": strictKeys, "defaults": defaultKeys} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			results := startCacheTests(t, *checkout, keys)()
			t.Logf("%s: %s", keys, results.score())
			for _, id := range slices.Sorted(maps.Keys(results)) {
				if r := results[id]; r.Kind != "check" && !results.passed(id) {
					t.Logf("  %s %s: %s %s", r.Kind, id, r.Failure, slices.DeleteFunc(slices.Clone(r.Needs), results.passed))
				}
			}
			if keys == strictKeys && (results.count("required") < 155 || results.count("optimal") < 84) {
				t.Error("at least 155 required and 84 optimal tests should pass")
			}
		})
	}
}

// cacheResults has the results of the suite's tests by their ids.
type cacheResults map[string]struct {
	Kind    string
	Needs   []string
	Failure string
}

// passed counts as the suite does: the tests that a test needs must pass too.
func (c cacheResults) passed(id string) bool {
	r, ran := c[id]
	return ran && r.Failure == "" && !slices.ContainsFunc(r.Needs, func(id string) bool { return !c.passed(id) })
}

func (c cacheResults) count(kind string) (passed int) {
	for id, r := range c {
		if r.Kind == kind && c.passed(id) {
			passed++
		}
	}
	return passed
}

func (c cacheResults) score() string {
	all := map[string]int{}
	for _, r := range c {
		all[r.Kind]++
	}
	return fmt.Sprintf("%d of %d required, %d of %d optimal", c.count("required"), all["required"], c.count("optimal"), all["optimal"])
}

func expectedFailures(t *testing.T) map[string]bool {
	text, err := os.ReadFile("testdata/cache-tests.txt")
	if err != nil {
		t.Fatal(err)
	}
	ids := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			ids[line] = true
		}
	}
	return ids
}

// startCacheTests starts the suite's origin, and a mirror with these keys. It returns a
// function that runs all tests, or those with the given ids.
func startCacheTests(t *testing.T, suite, keys string) (run func(ids ...string) cacheResults) {
	js, err := exec.LookPath("node")
	if err != nil {
		testkit.Missing(t, "Node.js is not installed")
	}
	driver, _ := filepath.Abs("testdata/cache-tests.mjs")
	origin, listen := freeAddress(t), freeAddress(t)
	testkit.Start(t, js, driver, suite, "origin", fmt.Sprint(port(t, origin))).Await("the suite's origin listens", func() error {
		conn, err := net.Dial("tcp", origin)
		if err == nil {
			conn.Close()
		}
		return err
	})
	testkit.StartNode(t, binary, fmt.Sprintf(`registries: [{name: suite, type: http, address: "http://%s", listen: %q, %s}]`, origin, listen, keys))

	return func(ids ...string) (results cacheResults) {
		ctx, cancel := context.WithTimeout(t.Context(), 4*deadline)
		defer cancel()
		cmd := exec.CommandContext(ctx, js, append([]string{"--no-warnings", driver, suite, "run", "http://" + listen}, ids...)...)
		cmd.Stderr = t.Output()
		out, err := cmd.Output()
		if err == nil {
			err = json.Unmarshal(out, &results)
		}
		if err != nil {
			t.Fatalf("the suite: %v\n%.2000s", err, out)
		}
		return results
	}
}
