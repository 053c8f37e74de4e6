package gossip_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
)

// When a node closes during a probe of memberlist, the probe ends by itself
// within seconds.
func TestMain(m *testing.M) {
	if !testkit.Race { // with the detector, more clusters in one process starve each other's handshakes
		testkit.MostlyWaiting()
	}
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}
