package e2e_test

import (
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestALeafsRequestOutlastsAChangeOfItsParentsMirror(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	m := startMirrors(t, 2, nil)
	m.addLeaf()
	parent, leaf := m.nodes[0], m.nodes[2]
	var requests atomic.Int64
	arrived, release := make(chan struct{}), make(chan struct{})
	m.origin.HandleFunc("/slow", func(http.ResponseWriter, *http.Request) {
		if requests.Add(1) == 1 {
			close(arrived)
			<-release
		}
	})
	var client sync.WaitGroup
	defer client.Wait()
	defer close(release)
	client.Go(func() {
		if got := m.read(leaf.url(passing, "/slow")); got.status != http.StatusOK {
			t.Error(got)
		}
	})
	<-arrived
	config, err := os.ReadFile(parent.config)
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, parent.config, strings.ReplaceAll(string(config), "X-Tenant", "X-Zone"))
	learned := func() int { return strings.Count(leaf.Output(), "registries learned from the parent") }
	before := learned()
	parent.Signal(syscall.SIGHUP)
	testkit.Until(t, "the leaf has the new settings", func() bool { return learned() > before })
}
