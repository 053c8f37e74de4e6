package e2e_test

import (
	"io"
	"net"
	"sync"
	"testing"
)

// A brokerLink is the way from one node to the broker. It can be cut.
type brokerLink struct {
	address string
	to      string

	wg   sync.WaitGroup
	mu   sync.Mutex // protects the fields below
	shut bool
	open map[net.Conn]bool
}

// newBrokerLink listens at a host until the test ends.
func newBrokerLink(t *testing.T, host, to string) *brokerLink {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	r := &brokerLink{address: l.Addr().String(), to: to, open: map[net.Conn]bool{}}
	r.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			r.wg.Go(func() { r.carry(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		r.cut(true)
		r.wg.Wait()
	})
	return r
}

// cut ends all connections, and refuses others until it is called with false.
func (r *brokerLink) cut(shut bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shut = shut
	for c := range r.open {
		if shut {
			c.Close()
		}
	}
}

// admit notes a connection, or closes it if the link is cut.
func (r *brokerLink) admit(c net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.shut {
		c.Close()
		return false
	}
	r.open[c] = true
	return true
}

func (r *brokerLink) drop(c net.Conn) {
	c.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, c)
}

func (r *brokerLink) carry(from net.Conn) {
	if !r.admit(from) {
		return
	}
	defer r.drop(from)
	to, err := net.Dial("tcp", r.to)
	if err != nil || !r.admit(to) {
		return
	}
	defer r.drop(to)
	var back sync.WaitGroup
	back.Go(func() {
		_, _ = io.Copy(from, to) // both ends see that the connection has ended
		from.Close()
	})
	_, _ = io.Copy(to, from)
	to.Close()
	back.Wait()
}
