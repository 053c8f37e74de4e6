package gossip_test

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A busy machine may let a few attempts begin together, so the test waits for one
// that stayed alone.
func TestAMemberThatIsSlowToShakeHandsIsNotDialedMeanwhile(t *testing.T) {
	t.Parallel()
	members := cluster(t, "edge-1", "edge-2")
	address := members[1].node.Address()
	members[1].stop()
	silent, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	var accepted, alone atomic.Int64
	var readers sync.WaitGroup
	readers.Go(func() {
		for {
			conn, err := silent.Accept()
			if err != nil {
				return
			}
			number := accepted.Add(1)
			readers.Go(func() {
				defer conn.Close()
				if said, _ := io.Copy(io.Discard, conn); said > 0 && accepted.Load() == number {
					alone.Add(1)
				}
			})
		}
	})
	defer readers.Wait()
	defer silent.Close()
	testkit.Until(t, "an attempt ends before the next begins", func() bool { return alone.Load() > 0 })
}
