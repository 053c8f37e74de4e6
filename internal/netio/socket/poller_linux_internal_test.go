package socket

import (
	"math"
	"net"
	"runtime"
	"testing"
)

func TestManyCoresGetManyPollers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	l, err := Listen("127.0.0.1:0", false)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	served := map[*poller]int{}
	for range 16 {
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_ = client.Close()
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		served[c.(*Conn).poller]++
		_ = c.Close()
	}
	if len(served) != 8 {
		t.Errorf("%d pollers have served 16 connections, want 8", len(served))
	}
}

func TestIDsWrapAroundThoseInUse(t *testing.T) {
	p := &poller{conns: map[int32]*Conn{1: {}}, lastID: math.MaxInt32}
	first := p.register(&Conn{})
	p.lastID = -1
	if second := p.register(&Conn{}); first != math.MinInt32 || second != 2 {
		t.Errorf("IDs %d and %d", first, second)
	}
}
