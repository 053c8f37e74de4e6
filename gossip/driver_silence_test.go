package gossip_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestANewMemberLearnsHowLongAnotherHasBeenSilent(t *testing.T) {
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	dead := all[2].store.Node()
	all[2].stop()
	if err := all[0].node.Close(); err != nil {
		t.Fatal(err)
	}
	if err := all[0].store.SetIdentity("/silence", fmt.Sprintf(`{"%d":%d}`, dead, 48*time.Hour)); err != nil {
		t.Fatal(err)
	}
	all[0].stop()
	all[0].start()
	late := newMember(t, "edge-4", all[0].fake, func(o *gossip.Options) { o.Join = []string{all[0].node.Address()} })
	late.start()
	testkit.Until(t, "the new member counts on", func() bool { return late.node.Silence(dead) >= 48*time.Hour })
}
