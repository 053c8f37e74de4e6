package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A node whose directory fails goes on in a fresh one, in which the journal's
// numbers begin anew. An invalidation that the node acknowledges after that
// must still have reached the other nodes.
//
// TestNothingAcknowledgedIsLostByFiveNodes found this bug with -cluster.for=90s
// -cluster.seed=8. These flags repeat the faults, but not what the clients do
// at the time.
func TestAFreshDirectoryAcknowledgesNothingThatOthersLack(t *testing.T) {
	t.Parallel()
	disk := needSmallDisk(t, 192<<20)
	filling := newFiller(t, disk)
	f := newFleet(t, outfit{nodes: 3, binary: program, dirs: map[int]string{0: filepath.Join(disk, "data")}})
	state := func() (d diskState, err error) {
		a, err := f.send(deadline, http.MethodGet, f.sites[0].admin+"/v1/status", nil)
		if err != nil || a.Store == nil {
			return d, errors.Join(err, errors.New("no store in the status"))
		}
		return *a.Store, nil
	}
	filling.exhaust(f.nodes[0])
	filling.free()
	testkit.Eventually(t, "a fresh directory is in use", func() error {
		d, err := state()
		if err == nil && d.State != "ok" {
			err = fmt.Errorf("the store is %+v", d)
		}
		return err
	})
	// If the journal lost records, the node enters under a new id. It needs both others for that.
	testkit.Eventually(t, "the node is the only member of its name", func() error {
		c, err := f.invalidate(0, "s", "verify", "all", deadline/2)
		if err == nil && (len(c.Confirmed) != 3 || c.Members != 3) {
			err = fmt.Errorf("%+v", c)
		}
		return err
	})
	f.pause(1)
	defer f.goOn(1)
	c, err := f.invalidate(0, "s", "verify", "all", deadline/2)
	if err != nil || slices.Contains(c.Confirmed, "edge-2") || !slices.Contains(c.Fenced, "edge-2") {
		t.Errorf("%+v, %v; and edge-2 stood still", c, err)
	}
}
