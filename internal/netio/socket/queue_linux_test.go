package socket_test

import (
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// All jobs have to run at once, or none of them ends.
func TestJobsThatBlockOrLoopHoldUpNoOther(t *testing.T) {
	for _, cores := range []int{1, 16} {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
		l := listen(t)
		var over atomic.Bool
		defer over.Store(true)
		var begun sync.WaitGroup
		all := make(chan struct{})
		var clients []*net.TCPConn
		for i := range 300 {
			server, client := connect(t, l)
			clients = append(clients, client)
			begun.Add(1)
			server.Park(func() {
				begun.Done()
				for i == 0 && !over.Load() {
				}
				<-all
			})
		}
		for _, client := range clients {
			must(client.Write([]byte("x")))
		}
		go func() {
			begun.Wait()
			over.Store(true)
			close(all)
		}()
		await(t, all)
	}
}
