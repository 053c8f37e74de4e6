package link

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

type closable struct {
	net.Conn
	closed bool
}

func (c *closable) Close() error { c.closed = true; return nil }

func TestOneAddressHasAllPlacesOnlyWhileNobodyElseNeedsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g greeters
		balancer, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
		conns := make([]closable, maxGreeters)
		for i := range conns {
			if !g.enter(&conns[i], balancer) {
				t.Fatalf("%d places", i)
			}
		}
		if g.enter(&closable{}, balancer) {
			t.Error("a leaf of a crowd has pushed out another")
		}
		if !g.enter(&closable{}, other) || !conns[0].closed {
			t.Error("the oldest has not made room for another address")
		}
		if time.Sleep(dawdles); !g.enter(&closable{}, balancer) || !conns[1].closed {
			t.Error("one that dawdles has kept its place")
		}
	})
}
