package node

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/testkit"
)

func openTwoReplicas(t *testing.T, origin string) (first, second fleetNode) {
	t.Helper()
	address := testkit.Address(t)
	open := func(name, listen string) fleetNode {
		return openFleetNode(t, name, strings.Replace(memberOf(origin, listen, address), "timeout: 1m", "timeout: 1m, drain: 0s", 1))
	}
	return open("first", address), open("second", "127.0.0.1:0")
}

func TestALoneNodeIsAlwaysCopied(t *testing.T) {
	t.Parallel()
	n := openFleetNode(t, "alone", withMirrors([3]string{"a", originOf(t, "red"), "127.0.0.1:0"}))
	n.awaitAnswer(t, "/readyz?copied=true", `^200 .*"copied":true`)
	if !n.copiedOnce(true) || n.Status().Copies != nil {
		t.Errorf("it waits for copies, or reports some: %+v", n.Status().Copies)
	}
}

func TestOnlyAMemberThatLeavesHandsOver(t *testing.T) {
	for name, row := range map[string]struct {
		leaves, late      bool
		during, all, left int
	}{
		"it only stops":  {},
		"it leaves":      {leaves: true, during: 1, all: 2, left: 8},
		"its time is up": {leaves: true, late: true, during: 1, all: 1, left: 9},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			passes, closed := 0, make(chan struct{})
			go func() {
				defer close(closed)
				synctest.Wait()
				if passes != row.during {
					t.Errorf("%s: %d passes during the drain", name, passes)
				}
				if row.late {
					cancel()
				}
			}()
			left, tried := handOver(ctx, func() bool { return row.leaves }, func(context.Context) int { passes++; return 10 - passes }, closed)
			if passes != row.all || left != row.left || tried != row.leaves {
				t.Errorf("%s: %d passes, %d left, tried: %t", name, passes, left, tried)
			}
		})
	}
}
