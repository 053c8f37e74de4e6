package protocol

import "slices"

// A node that does not get the processor is starved. To its peers it looks dead
// while it stands still, and when it wakes up they look dead to it. If both sides
// acted on that, each standstill would cost handshakes and move the work, just when
// the node can least afford it.
//
// So a node notices its own standstills, by the gaps between its steps. While it is
// waking, it holds nobody's silence against them. It also tells its peers that it is
// starved, and they keep its streams through its next standstills. They still take its
// work over as soon as they would that of a dead member. None of this extends synced.
const (
	standstill = Second      // between two steps; ticks come several times as often
	starvedFor = 60 * Second // after the last standstill
	// starvedSilentAfter replaces silentAfter on the streams of a starved node.
	starvedSilentAfter = 10 * Second
)

// A starvation is what a node knows of its own standstills.
type starvation struct {
	wokeAt  Time     // when the last one ended; 0: there was none
	workers []NodeID // when it began
}

// advance sets the time of a step, and notices a standstill before it. The caller
// may take its time before the first step.
func (c *Core) advance(now Time) {
	if now-c.now < standstill || c.now == c.start {
		c.now = max(now, c.now)
		return
	}
	c.starvation = starvation{wokeAt: now, workers: c.Workers()}
	c.now = now
	for _, p := range c.peersInOrder {
		if p.accepted {
			c.tellStarved(p)
		}
	}
}

// waking reports whether this node has not run long enough since a standstill to
// know who is silent.
func (c *Core) waking() bool {
	return c.starvation.wokeAt > 0 && c.now-c.starvation.wokeAt <= silentAfter
}

// starvedLeft returns for how much longer this node counts as starved.
func (c *Core) starvedLeft() Time {
	if c.starvation.wokeAt == 0 {
		return 0
	}
	return max(c.starvation.wokeAt+starvedFor-c.now, 0)
}

// tellStarved goes before a state, so a peer knows of the standstill when it hears
// this node again.
func (c *Core) tellStarved(p *peer) {
	if left := c.starvedLeft(); left > 0 {
		c.do(Send{p.conn, Starved{For: left}})
	}
}

// IsStarved reports whether this node, or a connected one, has stood still lately.
func (c *Core) IsStarved(id NodeID) bool {
	if id == c.config.Self.Node {
		return c.starvedLeft() > 0
	}
	p := c.streams[id]
	return p != nil && c.now < p.starvedUntil
}

// silenceLimit returns how long a stream stays open if nothing arrives on it.
func (c *Core) silenceLimit(p *peer) Time {
	if c.waking() || c.now < p.starvedUntil {
		return starvedSilentAfter
	}
	return silentAfter
}

// Workers returns the ids of the members that may fetch, watch and follow for others,
// sorted. These are the synced members that are connected and not silent. A node
// that is waking also keeps the workers that it had before.
func (c *Core) Workers() []NodeID {
	list := slices.DeleteFunc(c.SyncedMembers(), func(id NodeID) bool {
		p := c.streams[id]
		return id != c.config.Self.Node && (p == nil || c.now-p.receivedAt > silentAfter)
	})
	if !c.waking() {
		return list
	}
	for _, id := range c.starvation.workers {
		if c.members[id].Counts() && (id == c.config.Self.Node || c.streams[id] != nil) {
			list = append(list, id)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
