package adapter_test

import (
	"io"
	"net"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
)

func TestUnusedInstancesAndTheirConnectionsAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const socket = "tcp://127.0.0.1:1"
		a := openEcho(t, wiredOptions(socket), plugins.HostOptions{})
		var servers sync.WaitGroup
		adapter.ConnectTo(a, func(string) net.Conn {
			ours, theirs := net.Pipe()
			servers.Go(func() {
				time.Sleep(time.Second) // so that the calls of a burst overlap
				_, _ = io.Copy(ours, ours)
			})
			return theirs
		})
		burst := func(commands ...string) {
			var calls sync.WaitGroup
			for range 8 {
				calls.Go(func() { reads(t, a, "hi", commands...) })
			}
			calls.Wait()
		}
		has := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			if got := a.Status().Instances; got != int64(want) {
				t.Fatalf("%s: %d instances, want %d", when, got, want)
			}
		}
		burst("o "+socket, "x hi", "c")
		time.Sleep(35 * time.Second)
		has("soon after a burst", 8)
		time.Sleep(35 * time.Second)
		has("long after a burst", min(2, runtime.GOMAXPROCS(0)))

		burst("o "+socket, "x hi")
		for range 10 {
			time.Sleep(7 * time.Second)
			reads(t, a, "hi", "x hi")
		}
		has("with a call now and then", 1)
		time.Sleep(70 * time.Second)
		has("without calls", 0)
		servers.Wait() // each ends with its connection
	})
}
