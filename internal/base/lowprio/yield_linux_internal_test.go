//go:build linux

package lowprio

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The runtime does not document when it polls the network. Any number of rounds
// may go wrong, because its monitor thread polls too, and the kernel may stop that.
func TestGoPollsTheNetworkWhenAGoroutineWaitsForAPipe(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	requests, client, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer requests.Close()
	var server sync.WaitGroup
	defer server.Wait()
	defer client.Close()
	var served atomic.Int32
	server.Go(func() {
		for buf := make([]byte, 1024); ; {
			n, err := requests.Read(buf)
			if err != nil {
				return
			}
			served.Add(int32(n))
		}
	})
	y := newYielder()
	defer y.close()
	const rounds = 200
	var sent int32
	testkit.Eventually(t, "nearly all requests are read while the loop yields", func() error {
		inTime := 0
		for range rounds {
			if _, err := client.Write([]byte{0}); err != nil {
				t.Fatal(err)
			}
			y.yield() // one poll finds both pipes, and either goroutine may run first
			y.yield()
			if sent++; served.Load() == sent {
				inTime++
			}
		}
		if inTime < rounds*9/10 {
			return fmt.Errorf("%d of %d were", inTime, rounds)
		}
		return nil
	})
}
