package link_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
)

// A network is in memory, for synctest. Each address has a function that chooses who answers.
type network struct {
	t         *testing.T
	routes    sync.Map // func() *parent by address
	far       sync.Map // the delay in each direction by *parent, if it is not the usual one
	hung      sync.Map // *parent
	delay     time.Duration
	dials     atomic.Int64
	forgotten atomic.Int64 // the connections up to this number carry nothing, not even their end
	pumps     sync.WaitGroup
}

// simulate runs a test on a network with this round trip.
func simulate(t *testing.T, trip time.Duration, test func(t *testing.T, n *network)) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{t: t, delay: trip / 2}
		t.Cleanup(n.pumps.Wait)
		test(t, n)
	})
}

func (n *network) parent(name string, change ...func(*parent, *link.ParentSetup)) *parent {
	return openParent(n.t, name, append(change, func(_ *parent, o *link.ParentSetup) { o.Policy.Listen = "" })...)
}

func (n *network) parents(names ...string) (list []*parent) {
	for _, name := range names {
		list = append(list, n.parent(name, func(p *parent, _ *link.ParentSetup) {
			if len(list) > 0 {
				p.peers.Store(uint64(1), list[0])
			}
		}))
	}
	time.Sleep(time.Second)
	return list
}

// route returns a new address.
func (n *network) route(choose func() *parent) string {
	for port := 1; ; port++ {
		address := fmt.Sprint("127.0.0.1:", port)
		if _, taken := n.routes.LoadOrStore(address, choose); !taken {
			return address
		}
	}
}

func (n *network) direct(parents ...*parent) (addresses []string) {
	for _, p := range parents {
		addresses = append(addresses, n.route(func() *parent { return p }))
	}
	return addresses
}

// inTurn returns the address of a balancer.
func (n *network) inTurn(parents ...*parent) string {
	var next atomic.Int64
	return n.route(func() *parent { return parents[int(next.Add(1)-1)%len(parents)] })
}

func (n *network) leaf(addresses []string, change ...func(*link.LeafSetup)) *leaf {
	l := newLeaf(n.t, "leaf", dialing(addresses...), change...)
	l.DialWith(n.dial)
	l.Open()
	return l
}

func (n *network) dial(ctx context.Context, _, address string) (net.Conn, error) {
	number := n.dials.Add(1)
	choose, _ := n.routes.Load(address)
	p, delay := choose.(func() *parent)(), n.delay
	if far, ok := n.far.Load(p); ok {
		delay = far.(time.Duration)
	}
	select {
	case <-time.After(2 * delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	atLeaf, near := net.Pipe()
	atParent, far := net.Pipe()
	dead := func() bool { _, hung := n.hung.Load(p); return hung || number <= n.forgotten.Load() }
	context.AfterFunc(n.t.Context(), func() { near.Close(); far.Close() })
	n.pump(near, far, delay, dead)
	n.pump(far, near, delay, dead)
	n.pumps.Go(func() { time.Sleep(delay); p.Serve(atParent) })
	return atLeaf, nil
}

func (n *network) pump(from, to net.Conn, delay time.Duration, dead func() bool) {
	type packet struct {
		data []byte
		due  time.Time
	}
	line := make(chan packet, 64)
	n.pumps.Go(func() {
		defer close(line)
		for b := make([]byte, 4096); ; {
			size, err := from.Read(b)
			if !dead() {
				line <- packet{append([]byte{}, b[:size]...), time.Now().Add(delay)}
			}
			if err != nil {
				return
			}
		}
	})
	n.pumps.Go(func() {
		for p := range line {
			if time.Sleep(time.Until(p.due)); len(p.data) == 0 {
				to.Close()
			}
			to.Write(p.data)
		}
	})
}

// hasAfter checks which parent a leaf has after some time.
func (l *leaf) hasAfter(t *testing.T, d time.Duration, name string) {
	t.Helper()
	time.Sleep(d)
	if s := l.Status(); s.Name != name {
		t.Fatalf("after %v: %+v, want the parent %s", d, s, name)
	}
}

func TestALeafKeepsAParentThatIsSecondsAway(t *testing.T) {
	simulate(t, 3*time.Second, func(t *testing.T, n *network) {
		p := n.parent("core", func(_ *parent, o *link.ParentSetup) { o.Policy.PerToken = 1 })
		l := n.leaf(n.direct(p))
		l.hasAfter(t, 3*3*time.Second+time.Millisecond, "core")
		dials := n.dials.Load()
		l.hasAfter(t, 3*time.Minute, "core")
		if refused, _ := p.Failures(); l.Connects() != 1 || n.dials.Load() != dials || refused != 0 {
			t.Errorf("%d connections, %d more dials, %d refusals", l.Connects(), n.dials.Load()-dials, refused)
		}
	})
}

func TestALeafLeavesAParentThroughTheSameAddress(t *testing.T) {
	var starves atomic.Bool
	for fault, row := range map[string]struct {
		begin  func(*network, *parent)
		draws  int // that lead to the faulty parent again
		within time.Duration
	}{
		"unsynced": {func(_ *network, p *parent) { p.unsynced.Store(true) }, 8, 9 * time.Second},
		"starving": {func(*network, *parent) { starves.Store(true) }, 1, 2 * time.Second},
		"hanging":  {func(n *network, p *parent) { n.hung.Store(p, true) }, 3, 12 * time.Second},
	} {
		t.Run(fault, func(t *testing.T) {
			simulate(t, 10*time.Millisecond, func(t *testing.T, n *network) {
				starves.Store(false)
				p := n.parents("a", "b")
				balancer := n.route(func() *parent {
					if int(n.dials.Load()) <= 1+row.draws {
						return p[0]
					}
					return p[1]
				})
				l := n.leaf([]string{balancer}, func(o *link.LeafSetup) { o.Starves = starves.Load })
				l.hasAfter(t, time.Second, "a")
				row.begin(n, p[0])
				if l.hasAfter(t, row.within, "b"); l.Connects() != 2 {
					t.Errorf("%d connections", l.Connects())
				}
			})
		})
	}
}

func TestALeafStaysAndAsksRarelyWhileNoParentIsSynced(t *testing.T) {
	simulate(t, 10*time.Millisecond, func(t *testing.T, n *network) {
		p := n.parents("a", "b")
		l := n.leaf([]string{n.inTurn(p...)})
		l.hasAfter(t, time.Second, "a")
		p[0].unsynced.Store(true)
		p[1].unsynced.Store(true)
		if l.hasAfter(t, 2*time.Minute, "a"); n.dials.Load() > 42 {
			t.Errorf("%d dials in two minutes", n.dials.Load())
		}
		p[1].unsynced.Store(false)
		l.hasAfter(t, 21*time.Second, "b")
	})
}

func TestALeafThatANATHasForgottenTakesItsOwnPlace(t *testing.T) {
	simulate(t, 600*time.Millisecond, func(t *testing.T, n *network) {
		p := n.parent("core", func(_ *parent, o *link.ParentSetup) { o.Policy.Max, o.Policy.PerToken = 1, 1 })
		l := n.leaf(n.direct(p))
		l.hasAfter(t, 10*time.Second, "core")
		n.forgotten.Store(n.dials.Load())
		l.hasAfter(t, 9*time.Second, "core")
		if refused, _ := p.Failures(); l.Connects() != 2 || p.Status().Connected != 1 || refused != 0 {
			t.Errorf("%d connections, of which the parent shows %d; %d refusals", l.Connects(), p.Status().Connected, refused)
		}

		n.forgotten.Store(n.dials.Load())
		l.Close()
		time.Sleep(5 * time.Second)
		if n.leaf(n.direct(p)).hasAfter(t, 3*time.Second, "core"); p.Status().Connected != 1 {
			t.Errorf("after a power cut, the parent shows %d leaves", p.Status().Connected)
		}
	})
}

func TestLeavesSpreadOutAndThenStay(t *testing.T) {
	const leaves = 24
	for _, way := range []string{"by their addresses", "through a balancer", "below leaves"} {
		t.Run(way, func(t *testing.T) {
			simulate(t, 10*time.Millisecond, func(t *testing.T, n *network) {
				p := n.parents("a", "b", "c")
				if way == "below leaves" {
					for i, above := range p {
						p[i] = n.parent(fmt.Sprint("site-", i), below(n.leaf(n.direct(above))))
					}
					time.Sleep(time.Second)
				}
				addresses := n.direct(p...)
				if way == "through a balancer" {
					draws := rand.New(rand.NewPCG(1, 2))
					var mu sync.Mutex
					addresses = []string{n.route(func() *parent { mu.Lock(); defer mu.Unlock(); return p[draws.IntN(3)] })}
				}
				p[2].SetPolicy(link.Policy{})
				var all []*leaf
				var cutOff atomic.Int64
				for range leaves {
					all = append(all, n.leaf(addresses, func(o *link.LeafSetup) { o.CutOff = func() { cutOff.Add(1) } }))
				}
				time.Sleep(time.Minute)
				cutOff.Store(0)
				p[2].SetPolicy(policy())
				// That usually takes a minute or two, but scouts may have bad luck.
				for began := time.Now(); p[2].Status().Connected < leaves/4 && time.Since(began) < 30*time.Minute; {
					time.Sleep(5 * time.Second)
				}
				time.Sleep(2 * time.Minute)
				if has := p[2].Status().Connected; has < leaves/4 || has > leaves/2 || cutOff.Load() != 0 {
					t.Errorf("the third parent has %d of %d leaves, and %d were cut off", has, leaves, cutOff.Load())
				}
				var connects uint64
				for _, l := range all {
					connects += l.Connects()
				}
				if connects > 2*leaves {
					t.Errorf("%d moves", connects-leaves)
				}
			})
		})
	}
}

func TestNoLeafMovesForTheSakeOfNumbersToAParentThatIsWorse(t *testing.T) {
	simulate(t, 10*time.Millisecond, func(t *testing.T, n *network) {
		p := n.parents("near", "far", "unsynced", "full", "other")
		n.far.Store(p[1], 50*time.Millisecond)
		p[2].unsynced.Store(true)
		p[3].SetPolicy(link.Policy{})
		worse := []*parent{p[1], p[2], p[3], n.parent("deeper", below(n.leaf(n.direct(p[4]))))}
		const leaves = 4
		balancer := []*parent{p[0], p[0], p[0], p[0]}
		for range 100 {
			balancer = append(balancer, worse...)
		}
		time.Sleep(time.Second)
		address := n.inTurn(balancer...)
		for range leaves {
			n.leaf([]string{address})
		}
		time.Sleep(5 * time.Minute)
		dials := n.dials.Load()
		time.Sleep(5 * time.Minute)
		if refused, _ := p[3].Failures(); p[0].Status().Connected != leaves || refused != 0 {
			t.Errorf("%d leaves have stayed, and %d count as refused", p[0].Status().Connected, refused)
		}
		if more := n.dials.Load() - dials; more < 4 || more > 7 {
			t.Errorf("%d scouts in five quiet minutes", more)
		}
	})
}

func TestALeafStaysWhileItGetsABody(t *testing.T) {
	simulate(t, 10*time.Millisecond, func(t *testing.T, n *network) {
		p := n.parents("a", "b")
		address := n.route(func() *parent { return p[min(n.dials.Load()/3, 1)] })
		n.leaf([]string{address})
		n.leaf([]string{address})
		for range 24 {
			time.Sleep(5 * time.Second)
			conns, _, _ := p[0].seen()
			for _, c := range conns {
				c.Send([]byte{link.KindBodies})
			}
		}
		during := p[0].Status().Connected
		if time.Sleep(2 * time.Minute); during != 2 || p[0].Status().Connected != 1 {
			t.Errorf("%d leaves during the downloads, and %d afterwards", during, p[0].Status().Connected)
		}
	})
}

func TestStrangersAtTheAddressOfABalancerKeepNoLeafOutForLong(t *testing.T) {
	simulate(t, 10*time.Millisecond, func(t *testing.T, n *network) {
		p := n.parents("core")[0]
		var last net.Conn
		mute := func(count int) {
			for range count {
				ours, theirs := net.Pipe()
				p.Serve(theirs)
				last = ours
			}
		}
		mute(500)
		address := n.direct(p)
		n.leaf(address, func(o *link.LeafSetup) { o.Options = withToken(t, o.Options, "bad") })
		n.leaf(address).hasAfter(t, time.Second, "core")
		began := time.Now()
		mute(1)
		if _, err := last.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || time.Since(began) > 10*time.Second {
			t.Errorf("a stranger after %v: %v", time.Since(began), err)
		}
	})
}
