package link_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
)

func TestAnUnsyncedMemberAdmitsLeavesOnlyIfItHasStoredAnID(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "cluster.json")
	unsynced := func(p *parent, o *link.ParentSetup) { p.unsynced.Store(true); o.File = file }
	openLeaf(t, "early", dialing(openParent(t, "new", unsynced).Addr())).awaitProblem(t, "it has not entered its cluster yet")

	if err := os.WriteFile(file, []byte(`["t1-own"]`), 0o600); err != nil { // as release 0.3 has stored it
		t.Fatal(err)
	}
	l := openLeaf(t, "leaf", dialing(openParent(t, "member", unsynced).Addr()))
	if l.awaitParent(t, "member"); l.Status().Cluster != "0" {
		t.Errorf("the leaf has the ID %q", l.Status().Cluster)
	}
}
