package lease_test

import (
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestALeafThatKnowsNoHashedURLsInvalidatesTheirRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l, peer := openMember(t, newJournal(1), term), openLeaf(t, nil), link.Peer{Name: "shop", Minor: link.MinorOfHashedURLs - 1}
		line := link.Pipe(link.PipeOptions{Parent: m.Parent, Leaf: l.Leaf, LeafPeer: peer, ParentPeer: peer, Rights: mayAll, Delay: delay})
		t.Cleanup(line.Close)
		pass(4 * delay)
		l.cache.saw(t, "verify everything")
		written := []registry.Selector{{Key: registry.Key{Registry: "a"}, Prefix: "web#"}}
		m.cache.send(t, registry.ModeHard, mirror.WithHashedURLs(written)...)
		m.cache.send(t, registry.ModeHard, written[0], mirror.WriteMark("a"))
		pass(2 * delay)
		l.cache.saw(t, "hard a/", "hard a/web#")
		if !m.HasOlderLeaves() {
			t.Error("the member does not know of the older leaf")
		}
		line.Close()
		if pass(2 * delay); m.HasOlderLeaves() {
			t.Error("the member still counts the older leaf")
		}
	})
}
