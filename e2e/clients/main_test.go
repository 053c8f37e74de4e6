package clients_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var isolate = flag.Bool("isolate", false, "run in a network namespace with only a loopback, where no client can reach another host; needs root")

// isolatedBinary is the environment variable that names the node for the tests inside the namespace.
const isolatedBinary = "EDGECACHE_TEST_ISOLATED"

func isolated() bool { return os.Getenv(isolatedBinary) != "" }

// binary is the node that TestMain builds.
var binary string

func jumpingBinary() string { return binary + "-jumping" }

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	if isolated() {
		binary = os.Getenv(isolatedBinary)
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "clients")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "edgecache")
	if err := testkit.BuildNode(binary); err != nil {
		panic(err)
	}
	if testkit.Integrating() && testkit.CanJump() {
		if err := testkit.BuildJumpingNode(jumpingBinary()); err != nil {
			panic(err)
		}
	}
	if flag.Parse(); *isolate {
		return runIsolated()
	}
	return m.Run()
}

func runIsolated() int {
	for _, release := range []string{lastRelease, testkit.Release04} {
		if _, err := testkit.BuildRelease(release); err != nil { // its modules may need the network
			panic(err)
		}
	}
	cmd := exec.Command("unshare", append([]string{"--net", "sh", "-ec", `ip link set lo up; exec "$0" "$@"`}, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), isolatedBinary+"="+binary), os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "the tests in a network namespace, which needs root, unshare and ip:", err)
		return 1
	}
	return 0
}
