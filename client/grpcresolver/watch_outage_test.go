package grpcresolver_test

import (
	"path/filepath"
	"testing"

	_ "github.com/edgecache/edgecache/client/grpcresolver"
	"github.com/edgecache/edgecache/internal/testkit"
)

// The only node is killed and comes back, while calls go on and instances move.
func TestCallsGoOnWhileTheNodeIsKilled(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "services.yaml")
	a, b, c, d := startServer(t), startServer(t), startServer(t), startServer(t)
	testkit.WriteFile(t, file, services(a, b))
	n := startNode(t, file)
	cc := dial(t, "edgecache://"+n.Data+"/web", "round_robin")
	callOn(t, cc)
	reaches(t, "the first list", a, b)

	testkit.WriteFile(t, file, services(b, c))
	reaches(t, "a new instance", c)
	getsNothing(t, a, b, c)

	n.Kill()
	reaches(t, "the last list, without a node", b, c)
	testkit.WriteFile(t, file, services(c, d))
	reaches(t, "the last list, without a node", b, c)

	n.Restart()
	reaches(t, "an instance that came during the outage", d)
	getsNothing(t, b, c, d)
}

// Two nodes are killed in turn. Calls go on, and the node that is left reports
// changes.
func TestAnotherNodeTakesOver(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "services.yaml")
	a, b := startServer(t), startServer(t)
	testkit.WriteFile(t, file, services(a))
	nodes := []*testkit.Node{startNode(t, file), startNode(t, file)}
	cc := dial(t, "edgecache://"+nodes[0].Data+","+nodes[1].Data+"/web", "round_robin")
	callOn(t, cc)
	reaches(t, "the first list", a)
	for round := range 4 {
		killed := nodes[round%2]
		killed.Kill()
		testkit.WriteFile(t, file, services(b))
		reaches(t, "a new instance, through the other node", b)
		getsNothing(t, a, b)
		killed.Restart()
		a, b = b, a
	}
}

// getsNothing checks that an instance which was removed gets no more calls, while
// the others get many.
func getsNothing(t *testing.T, removed *server, others ...*server) {
	t.Helper()
	testkit.Eventually(t, "no call reaches the removed instance", func() error {
		before := removed.calls.Load()
		for range 20 {
			reaches(t, "the others", others...)
		}
		if got := removed.calls.Load() - before; got > 0 {
			return errCalled(got)
		}
		return nil
	})
}
