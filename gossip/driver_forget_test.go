package gossip_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAHostThatIsReplacedTwiceCostsNoMajority(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	host := all[2]
	for _, name := range []string{"new-1", "new-2"} {
		old := host
		old.stop()
		host = newMember(t, name, old.fake, func(o *gossip.Options) { o.PeerListen, o.Join = old.options.PeerListen, old.options.Join })
		host.start()
		host.mustSync(true)
		all[0].mustCall(old.name, "left")
	}
}
