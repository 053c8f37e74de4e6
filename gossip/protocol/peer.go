package protocol

import "slices"

// A peer is one stream to another node.
type peer struct {
	conn       Conn
	hello      Hello
	dialed     bool
	number     uint64 // see [Connected]
	accepted   bool   // it is the one stream in use with its node
	receivedAt Time   // when the last frame arrived
	keys       []NodeID

	starvedUntil Time // see [Starved]

	askedAt    Time        // when the last heartbeat was sent
	heartbeats []heartbeat // the last ones sent, oldest first
	echo       uint64      // the newest heartbeat received
	echoed     bool        // the peer has answered a heartbeat of this stream

	sentFull     bool   // a full state was sent
	sentChanges  uint64 // marks were sent up to the change with this number
	sentMembers  uint64 // the version of the members that were last sent, plus 1
	receivedFull bool   // a full state was received
	node         *node  // set when the first frame arrives on a stream in use

	introduced []Contact // by its last Introduction

	rival     *peer  // a stream from the same id and another epoch; it takes over if this one is silent
	challenge uint64 // the heartbeat that this stream has to answer

	sought, ordered      bool // see [Connected]
	gathered             bool // neither end had a cluster at its first state
	seeking, toldSeeking bool // the last [Seeking] that was received, and sent

	twin bool // the other end has this node's id
}

type heartbeat struct {
	number uint64
	time   Time
}

const heartbeatsKept = 16

// sendAllAgain makes the next state a full one, and makes it due.
func (p *peer) sendAllAgain() {
	p.sentFull, p.sentChanges, p.sentMembers = false, 0, 0
	p.askedAt = 0
}

// sendState shows a peer what changed since the last state on this stream. With
// ask, the state carries a heartbeat, which the peer has to answer.
func (c *Core) sendState(p *peer, ask bool) {
	if c.founding() && !p.sentFull {
		return // it would take this node for one without a cluster
	}
	if ask {
		c.introduce(p)
	}
	s := State{Echo: p.echo, Full: !p.sentFull, Entered: c.entry.done, Unsynced: c.synced == 0,
		Leaving: c.leave.underWay(), Frozen: c.leave.frozen(), Marks: c.marks(p.sentChanges)}
	s.Terms, s.Checkpoints = c.terms, c.readsCheckpoints()
	if ask {
		c.lastHeartbeat++
		s.Heartbeat, p.askedAt = c.lastHeartbeat, c.now
		if len(p.heartbeats) == heartbeatsKept {
			p.heartbeats = slices.Delete(p.heartbeats, 0, 1)
		}
		p.heartbeats = append(p.heartbeats, heartbeat{c.lastHeartbeat, c.now})
	}
	if p.sentMembers != c.membersVersion+1 {
		p.sentMembers = c.membersVersion + 1
		s.Members = c.allMembers()
	}
	p.sentFull, p.sentChanges = true, c.changes
	c.do(Send{p.conn, s})
}

// sendStates sends all peers a state, with ask one that carries a heartbeat.
func (c *Core) sendStates(ask bool) {
	for _, p := range c.peersInOrder {
		if p.accepted {
			c.sendState(p, ask)
		}
	}
}

// show sends a state only if something changed since the last one.
func (c *Core) show(p *peer) {
	if p != nil && p.accepted && (!p.sentFull || c.changes > p.sentChanges) {
		c.sendState(p, false)
	}
}
