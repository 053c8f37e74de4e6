package protocol_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A cluster delivers what its nodes send at once, in binary form.
type cluster struct {
	t     *testing.T
	now   protocol.Time
	nodes []*node
	queue []func() // what happens next, without time passing
	cut   bool     // everything that is sent is lost
	conns protocol.Conn
}

// A node has a core, and carries out its effects.
type node struct {
	c       *cluster
	self    protocol.Hello
	core    *protocol.Core
	seq     uint64
	streams map[protocol.Conn]func(protocol.Frame) // take a frame to the other end
	journal map[protocol.RecordID]protocol.Record
	holds   bool // nothing is logged until release is called
	held    []protocol.Event
	until   protocol.Time // until when it is synced
	asked   protocol.Time // when it last sent a heartbeat
	effects []protocol.Effect

	stopped bool // it takes no step until wake is called
	waiting []protocol.Event
}

func newCluster(t *testing.T) *cluster { return &cluster{t: t, now: 1000 * second} }

// pair returns two nodes that have entered.
func pair(t *testing.T) (c *cluster, a, b *node) {
	c = newCluster(t)
	a = c.start(1, protocol.Config{})
	b = c.start(2, protocol.Config{Join: true, Alone: protocol.Forever})
	c.run(0)
	c.connect(b, a)
	c.run(second)
	if a.until <= c.now || b.until <= c.now {
		t.Fatalf("synced until %d and %d at %d", a.until, b.until, c.now)
	}
	return c, a, b
}

func (c *cluster) start(id protocol.NodeID, config protocol.Config) *node {
	name := "edge-" + id.String()
	epoch := cmp.Or(config.Self.Epoch, 5)
	config.Self = protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: id, Epoch: epoch, Name: name, Address: name + ":7946"}
	n := &node{c: c, self: config.Self, core: protocol.New(c.now, config),
		streams: map[protocol.Conn]func(protocol.Frame){}, journal: map[protocol.RecordID]protocol.Record{}}
	c.nodes = append(c.nodes, n)
	return n
}

func (c *cluster) connect(from, to *node) {
	c.conns += 2
	dialed, accepted := c.conns, c.conns+1
	from.streams[dialed] = func(f protocol.Frame) { to.step(protocol.Received{Conn: accepted, Frame: f}) }
	to.streams[accepted] = func(f protocol.Frame) { from.step(protocol.Received{Conn: dialed, Frame: f}) }
	c.then(func() { from.step(protocol.Connected{Conn: dialed, Peer: to.self, Dialed: true}) })
	c.then(func() { to.step(protocol.Connected{Conn: accepted, Peer: from.self}) })
}

func (c *cluster) then(f func()) { c.queue = append(c.queue, f) }

// run lets time pass. It handles at least what is due now.
func (c *cluster) run(span protocol.Time) {
	for end := c.now + span; ; c.now += 10 * millisecond {
		for _, n := range c.nodes {
			c.then(func() { n.step(protocol.Tick{}) })
		}
		for len(c.queue) > 0 {
			next := c.queue[0]
			c.queue = c.queue[1:]
			next()
		}
		if c.now >= end {
			return
		}
	}
}

func (n *node) wake() {
	waiting := n.waiting
	n.stopped, n.waiting = false, nil
	for _, e := range waiting {
		n.c.then(func() { n.step(e) })
	}
}

func (n *node) step(e protocol.Event) {
	if n.stopped {
		n.waiting = append(n.waiting, e)
		return
	}
	for _, e := range n.core.Step(n.c.now, e) {
		n.effects = append(n.effects, e)
		n.do(e)
	}
}

func (n *node) do(e protocol.Effect) {
	switch e := e.(type) {
	case protocol.Send:
		n.send(e)
	case protocol.Log:
		var ids []protocol.RecordID
		for _, r := range e.Records {
			n.journal[r.ID] = r
			ids = append(ids, r.ID)
		}
		n.written(protocol.Logged{Records: ids})
	case protocol.Serve:
		out := protocol.Pulled{EpochID: e.EpochID, Range: e.Range, Start: 1}
		for seq := e.From; seq <= e.To; seq++ {
			if r, ok := n.journal[protocol.RecordID{EpochID: e.EpochID, Seq: seq}]; ok {
				out.Records = append(out.Records, r)
			}
		}
		n.send(protocol.Send{Conn: e.Conn, Frame: out})
	case protocol.Raise:
		n.written(protocol.Raised{Adopted: e.Adopt})
	case protocol.Issue:
		n.write(change(n.next(), e.Change))
	case protocol.Synced:
		n.until = e.Until
	}
}

func (n *node) send(e protocol.Send) {
	if state, ok := e.Frame.(protocol.State); ok && state.Heartbeat != 0 {
		n.asked = n.c.now
	}
	arrive := n.streams[e.Conn]
	if arrive == nil || n.c.cut {
		return
	}
	f, err := protocol.ParseFrame(protocol.AppendFrame(nil, e.Frame))
	if err != nil {
		n.c.t.Fatalf("%+v: %v", e.Frame, err)
	}
	n.c.then(func() { arrive(f) })
}

// issue issues an invalidation.
func (n *node) issue() protocol.RecordID {
	id := n.next()
	n.write(invalidation(id, "web"))
	return id
}

func (n *node) next() protocol.RecordID {
	n.seq++
	return protocol.RecordID{EpochID: protocol.EpochID{Origin: n.self.Node, Epoch: n.self.Epoch}, Seq: n.seq}
}

func (n *node) write(r protocol.Record) {
	n.journal[r.ID] = r
	n.written(protocol.Issued{Records: []protocol.Record{r}, Durable: true})
}

// written reports to the core that something is on disk.
func (n *node) written(e protocol.Event) {
	if n.holds {
		n.held = append(n.held, e)
		return
	}
	n.c.then(func() { n.step(e) })
}

func (n *node) release() {
	n.holds = false
	for _, e := range n.held {
		n.written(e)
	}
	n.held = nil
}

// last returns a node's newest effect of a type.
func last[E protocol.Effect](n *node) (none E, ok bool) {
	for _, e := range slices.Backward(n.effects) {
		if e, ok := e.(E); ok {
			return e, true
		}
	}
	return none, false
}

// sent returns the newest frame of a type that a node has sent.
func sent[F protocol.Frame](n *node) (none F, ok bool) {
	for _, e := range slices.Backward(n.effects) {
		if s, ok := e.(protocol.Send); ok {
			if f, ok := s.Frame.(F); ok {
				return f, true
			}
		}
	}
	return none, false
}

// A crowd is one core that has entered, and its peers. The test sends what the
// peers say, one event at a time.
type crowd struct {
	core      *protocol.Core
	now       protocol.Time
	synced    protocol.Time
	asked     []uint64 // the newest heartbeat that the core sent to each peer
	heartbeat uint64   // the newest heartbeat that a peer sent
	conns     int      // counts the peers that connected later
}

func newCrowd(peers int) *crowd {
	c := &crowd{now: second, asked: make([]uint64, peers)}
	hello := func(i int) protocol.Hello {
		name := fmt.Sprintf("edge-%d", i)
		return protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: protocol.NodeID(i + 1), Epoch: 5, Name: name, Address: name + ":7402"}
	}
	var members []protocol.Member
	for i := range peers + 1 {
		h := hello(i)
		members = append(members, protocol.Member{ID: h.Node, Entry: 1, In: true, Name: h.Name, Address: h.Address})
	}
	c.core = protocol.New(c.now, protocol.Config{Self: hello(0), Members: members})
	for i := range peers {
		c.step(protocol.Connected{Conn: protocol.Conn(i + 1), Peer: hello(i + 1)})
		c.state(i, protocol.State{Full: true})
	}
	return c
}

func (c *crowd) step(e protocol.Event) (states int) {
	for _, e := range c.core.Step(c.now, e) {
		states += c.take(e)
	}
	return states
}

// take takes over an effect. It returns 1 if the effect sends a state.
func (c *crowd) take(e protocol.Effect) (states int) {
	switch e := e.(type) {
	case protocol.Send:
		if s, ok := e.Frame.(protocol.State); ok {
			if s.Heartbeat != 0 && int(e.Conn) <= len(c.asked) {
				c.asked[e.Conn-1] = s.Heartbeat
			}
			return 1
		}
	case protocol.Synced:
		c.synced = e.Until
	}
	return 0
}

// state makes a peer send a state, which answers the last heartbeat that the peer
// got.
func (c *crowd) state(peer int, s protocol.State) (answers int) {
	s.Entered, s.Echo = true, c.asked[peer]
	return c.step(protocol.Received{Conn: protocol.Conn(peer + 1), Frame: s})
}

// next makes the next peer send a heartbeat. Each peer sends one a second, and the
// core's clock ticks meanwhile.
func (c *crowd) next(i int) {
	before := c.now / (10 * millisecond)
	c.now += second / protocol.Time(len(c.asked))
	if c.now/(10*millisecond) > before {
		c.step(protocol.Tick{})
	}
	c.heartbeat++
	c.state(i%len(c.asked), protocol.State{Heartbeat: c.heartbeat})
}

// several returns nodes with the ids from 1 on, which are members and are all
// connected.
func several(t *testing.T, count int) (*cluster, []*node) {
	c := newCluster(t)
	var members []protocol.Member
	for id := range protocol.NodeID(count) {
		name := "edge-" + (id + 1).String()
		members = append(members, protocol.Member{ID: id + 1, Entry: 1, In: true, Name: name, Address: name + ":7946"})
	}
	for _, m := range members {
		c.connectAll(c.start(m.ID, protocol.Config{Members: members}))
	}
	c.run(second)
	mustBeSynced(t, c.nodes...)
	return c, slices.Clone(c.nodes)
}

func (c *cluster) connectAll(n *node) {
	for _, other := range c.nodes {
		if other != n {
			c.connect(n, other)
		}
	}
}

// stop ends a node. Its peers notice that by its silence.
func (c *cluster) stop(n *node) {
	c.nodes = slices.DeleteFunc(c.nodes, func(o *node) bool { return o == n })
	clear(n.streams)
}

func mustBeSynced(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if n.until <= n.c.now {
			t.Fatalf("node %s is not synced, with the members %+v", n.self.Node, n.core.Members())
		}
	}
}
