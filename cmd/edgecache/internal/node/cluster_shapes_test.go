package node

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestFallbackTTLCountsInFingerprintsOnlyBesideAnOlderMember(t *testing.T) {
	t.Parallel()
	origin := originOf(t, "{}")
	member := func(join, keys string) string {
		return fmt.Sprintf("%sgossip: {peer_listen: \"127.0.0.1:0\", join: [%s]}\nregistries: [{name: r, type: httpjson, address: %q, path: \"/{name}\", %s}]\n", openPort, join, origin, keys)
	}
	one := openFleetNode(t, "one", member("", "ttl: 1m"))
	two := openFleetNode(t, "two", member(one.Addrs().Peer, "fallback_ttl: 20s"))
	alike := func() bool { return one.cache.Fingerprint("r") == two.cache.Fingerprint("r") }
	if !alike() {
		t.Error("members that differ in fallback_ttl have different fingerprints")
	}
	one.announce(func(a *duty.Announcement) { a.NewShapes = false })
	testkit.Until(t, "the former fingerprint", func() bool { return !alike() })
	one.announce(func(a *duty.Announcement) { a.NewShapes = true })
	testkit.Until(t, "the new fingerprint", alike)
}
