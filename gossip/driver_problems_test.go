package gossip_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// Two live nodes with the same name can only be told apart by their ids.
func TestTwoNodesOfOneNameAreSaidAndToldApart(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	a := sealedCluster(t, "edge-1")[0]
	one := joiner(t, "edge-2", a, firstKey, func(*gossip.Options) {})
	one.mustSync(true)
	said := &logBuffer{}
	two := joiner(t, "edge-2", a, firstKey, func(o *gossip.Options) { o.Logger = slog.New(slog.NewTextHandler(said, nil)) })
	two.mustSync(true)
	for _, m := range []*member{a, one, two} {
		m.mustSay("another member has this name")
	}
	if text := said.String(); strings.Count(text, "another member has this name") != 2 {
		t.Errorf("said for each of the two, once? %s", text)
	}
	two.stop()
	id := registry.NodeID(two.store.Node()).String()
	a.mustFail("edge-2")
	if err := a.node.Forget(t.Context(), "edge-2"); err == nil || !strings.Contains(err.Error(), id) {
		t.Errorf("forgotten by a name that two have: %v, want the ids", err)
	}
	if err := a.node.Forget(t.Context(), id); err != nil {
		t.Errorf("forget %s: %v", id, err)
	}
	a.mustCallID(id, "left")
	a.mustSync(true)
}

// A member that was away while the key was changed is let in as long as the old
// key is installed. It reports that, and so do the others.
func TestAMemberOnAnOldKeyIsSaid(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2", "edge-3")
	a, away := all[0], all[2]
	away.stop()
	a.mustFail("edge-3")
	if err := a.node.Forget(t.Context(), "edge-3"); err != nil {
		t.Fatal(err)
	}
	a.mustCall("edge-3", "left")
	a.rotate(registry.KeyringInstall, secondKey)
	a.rotate(registry.KeyringUse, secondKey)
	away.start()
	away.mustSay("it lacks the key that others use, " + keyring.Fingerprint([]byte(secondKey)))
	a.mustSay("it lacks the key in use, " + keyring.Fingerprint([]byte(secondKey)))
	a.rotate(registry.KeyringInstall, secondKey)
	for _, m := range all {
		m.mustBeWell()
	}
}
