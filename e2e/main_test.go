package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
)

// deadline limits how long a test waits for something that must happen. Nothing
// should take nearly as long.
const deadline = testkit.Patience

// errNoRoot is why a test does without what only root can set up.
var errNoRoot = errors.New("tests use root only if " + testkit.Servers + " is set")

// program is the path of the node. If the tests run with the race detector, so does
// the node: a process that has seen a race exits with a special code, and the test fails.
var program string

// plain builds the node without the race detector, once, and returns its path.
var plain = sync.OnceValues(func() (string, error) {
	if !testkit.Race {
		return program, nil
	}
	path := program + "-plain"
	return path, testkit.BuildNode(path)
})

// browser is the HTTP client that the tests use.
var browser = &http.Client{
	Transport: &http.Transport{MaxIdleConnsPerHost: 64},
	Timeout:   2 * deadline,
}

func TestMain(m *testing.M) {
	testkit.MostlyWaiting()
	testkit.KeepNoCompiledPlugins()
	// These three cover a cluster of real processes, a plugin, and a restart.
	testkit.CostlyExcept("TestReadmesCommandsPrintWhatItSays", "TestAClusterAcknowledgesWhatHoldsOnEveryNode", "TestWarmAfterTheProcessEnded")
	if err := os.Setenv("GORACE", "atexit_sleep_ms=0"); err != nil { // otherwise each process with the race detector sleeps for a second before it exits
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	// A nearly full disk must not fail `make test`. The tests of the reserve itself are in the other tier.
	if !testkit.Integrating() {
		_ = os.Setenv("EDGECACHE_STORE_MIN_FREE", "0%") // the name is valid
	}
	dir, err := os.MkdirTemp("", "edgecache-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	program = filepath.Join(dir, "edgecache")
	_, err = plain() // now, so that the compiler stalls no test
	if err == nil && testkit.Integrating() {
		_, err = faulty()
	}
	if err := errors.Join(err, buildLikeTheTests(program)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		browser.CloseIdleConnections()
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(code)
	}))
}

// buildLikeTheTests builds the node with the flags that `make test` or `make race` uses,
// so that no package is compiled a second time.
func buildLikeTheTests(path string) error {
	if !testkit.Race {
		return testkit.BuildNode(path)
	}
	flags, err := exec.Command("../scripts/race-flags").Output()
	if err != nil {
		return err
	}
	return testkit.BuildNode(path, strings.Fields(string(flags))...)
}

// shipped returns the path of the node, built as users get it.
func shipped(t *testing.T) string {
	t.Helper()
	path, err := plain()
	if err != nil {
		t.Fatal(err)
	}
	return path
}
