package e2e_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A proxies is a network on the loopback. Each node advertises the address of a
// proxy in place of its own. During a cut, the proxies hold back all bytes
// between the two sides, and also new connections and the ends of old ones, as
// if the network lost every packet. Once the cut is healed, they pass
// everything on.
//
// The nodes have no second path over UDP, so all records go through these
// proxies.
type proxies struct {
	t    *testing.T
	list []site
	ctx  context.Context
	wg   sync.WaitGroup

	mu      sync.Mutex // protects the fields below
	pids    []int
	apart   map[int]bool  // the nodes that are cut off from all others
	changed chan struct{} // closed when apart changes
}

func newProxies(t *testing.T, n int) *proxies {
	t.Helper()
	relay.NeedDialer(t)
	ctx, stop := context.WithCancel(context.Background())
	p := &proxies{t: t, ctx: ctx, pids: make([]int, n), changed: make(chan struct{})}
	hosts := claimLoopback(t)
	t.Cleanup(func() {
		stop()
		p.wg.Wait()
	})
	for i := range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		context.AfterFunc(ctx, func() { l.Close() })
		p.wg.Go(func() { p.accept(l, i) })
		host := fmt.Sprintf("%s.%d", hosts, i+1)
		p.list = append(p.list, site{data: host + ":7400", admin: host + ":7401", peer: host + ":7402", advertise: l.Addr().String()})
	}
	return p
}

// claimLoopback returns the start of loopback addresses, such as 127.77.1, that
// no other test uses until this one ends. Outgoing connections do not use these
// addresses, so all ports there are free.
func claimLoopback(t *testing.T) string {
	t.Helper()
	for i := 1; i < 255; i++ {
		hosts := fmt.Sprintf("127.77.%d", i)
		if l, err := net.Listen("tcp", hosts+".254:7400"); err == nil {
			t.Cleanup(func() { l.Close() })
			return hosts
		}
	}
	t.Fatal("no addresses of the loopback are left for a cluster")
	return ""
}

func (p *proxies) sites() []site   { return p.list }
func (p *proxies) outside() string { return "127.0.0.1" }
func (p *proxies) heal()           { p.cut(nil) }
func (p *proxies) String() string  { return "a cutting proxy" }

func (p *proxies) started(i, pid int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pids[i] = pid
}

func (p *proxies) cut(some []int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.apart = map[int]bool{}
	for _, i := range some {
		p.apart[i] = true
	}
	close(p.changed)
	p.changed = make(chan struct{})
}

// pass waits until two nodes are on the same side of the cut. It returns false
// if the test has ended.
func (p *proxies) pass(a, b int) bool {
	for {
		p.mu.Lock()
		apart, changed := p.apart[a] != p.apart[b], p.changed
		p.mu.Unlock()
		if !apart {
			return p.ctx.Err() == nil
		}
		select {
		case <-changed:
		case <-p.ctx.Done():
			return false
		}
	}
}

func (p *proxies) accept(l net.Listener, to int) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		p.wg.Go(func() { p.carry(c, to) })
	}
}

// carry forwards a connection to the node for which it is meant.
func (p *proxies) carry(c net.Conn, to int) {
	defer c.Close()
	from := p.dialer(c)
	if from < 0 || !p.pass(from, to) {
		return // the node that connected is gone, or the test has ended
	}
	d, err := net.Dial("tcp", p.list[to].peer)
	if err != nil {
		return
	}
	defer d.Close()
	defer context.AfterFunc(p.ctx, func() { c.Close(); d.Close() })()
	var back sync.WaitGroup
	back.Go(func() { p.pump(c, d, from, to) })
	p.pump(d, c, from, to)
	back.Wait()
}

// pump copies bytes in one direction until that ends, and then closes both
// connections.
func (p *proxies) pump(dst, src net.Conn, from, to int) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := src.Read(buffer)
		if !p.pass(from, to) {
			return
		}
		if n > 0 {
			if _, failed := dst.Write(buffer[:n]); failed != nil {
				err = failed
			}
		}
		if err != nil {
			dst.Close()
			src.Close()
			return
		}
	}
}

// dialer returns the node whose process has the other end of a connection open,
// or -1.
func (p *proxies) dialer(c net.Conn) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return relay.Dialer(c, p.pids)
}
