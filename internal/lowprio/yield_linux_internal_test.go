//go:build linux

package lowprio

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// The runtime does not document when it polls the network. A single round may go
// wrong, because the runtime's monitor thread polls too, and the kernel may stop it.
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
	inTime := 0
	for sent := range int32(rounds) {
		if _, err := client.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		y.yield() // one poll finds both pipes, and either goroutine may run first
		y.yield()
		if served.Load() > sent {
			inTime++
		}
	}
	if inTime < rounds/2 {
		t.Errorf("%d of %d requests were read while the loop yielded, want nearly all", inTime, rounds)
	}
}
