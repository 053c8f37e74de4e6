package node

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMembersShareRecordsAgainAfterATokenIsRenewed(t *testing.T) {
	t.Parallel()
	origin, token := originOf(t, "{}"), testkit.Files(t, "token", "the-first-token")
	member := func(join string) string {
		return fmt.Sprintf("%sgossip: {peer_listen: \"127.0.0.1:0\", join: [%s]}\n"+
			"registries: [{name: r, type: httpjson, address: %q, path: \"/{name}\", token_file: %s}]\n", openPort, join, origin, token)
	}
	one := openFleetNode(t, "one", member(""))
	before := one.cache.Fingerprint("r")
	testkit.WriteFile(t, token, "the-second-token")
	two := openFleetNode(t, "two", member(one.Addrs().Peer))
	if two.cache.Fingerprint("r") == before {
		t.Fatal("the token does not count in the fingerprint")
	}
	testkit.Until(t, "equal fingerprints", func() bool { return one.cache.Fingerprint("r") == two.cache.Fingerprint("r") })
}
