package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// wakes returns how often the threads of a process have gone to sleep so far.
func (n *node) wakes() (sum int) {
	n.t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", n.Pid()))
	if err != nil {
		n.t.Fatal(err)
	}
	for _, path := range threads {
		status, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has ended
		}
		_, rest, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:")
		var times int
		if _, err := fmt.Sscan(rest, &times); err != nil {
			n.t.Skipf("this system does not tell how often a thread sleeps: %v", err)
		}
		sum += times
	}
	return sum
}

// Each look at a clock that finds nothing to do wakes a few threads. Pebble's
// scheduler of compactions looks ten times a second, which is about 100 wakes.
func TestAnIdleNodeRarelyWakes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, more string
		most       float64 // wakes a second
	}{
		{"alone", "", 150},
		{"in a cluster", `gossip: {peer_listen: "127.0.0.1:0", listen: "127.0.0.1:0", insecure: true}` + "\n", 400},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			config := configure(t, loopback+c.more+"registries: [{name: services, type: file, path: ./services.yaml}]\n")
			testkit.WriteFile(t, filepath.Join(filepath.Dir(config), "services.yaml"), "services: [{name: web}]\n")
			n := startAt(t, shipped(t), config)
			const span = 2 * time.Second
			testkit.Eventually(t, "the node is idle", func() error {
				before := n.wakes()
				<-time.After(span)
				if often := float64(n.wakes()-before) / span.Seconds(); often > c.most {
					return fmt.Errorf("its threads wake %.0f times a second", often)
				}
				return nil
			})
		})
	}
}
