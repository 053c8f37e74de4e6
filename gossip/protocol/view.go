package protocol

import "slices"

// A MemberView is a member as this node sees it.
type MemberView struct {
	Member
	Self   bool
	Heard  bool   // it answers heartbeats
	Synced bool   // this node: it is synced; another: it answers, has entered, and does not say that it is unsynced
	Lag    uint64 // how many records it has not logged that this node has
	Delay  Time   // how long it took to log a record from this node, when that was last measured
}

// State names what the member is doing.
func (v MemberView) State() string {
	switch {
	case v.Expelled:
		return "expelled"
	case v.Out:
		return "left"
	case v.Self || v.Heard:
		return "alive"
	}
	return "failed"
}

// View returns all members, by id, without barred keys.
func (c *Core) View() []MemberView {
	var list []MemberView
	for _, m := range c.allMembers() {
		if m.Key {
			continue
		}
		v := MemberView{Member: m, Self: m.ID == c.config.Self.Node}
		switch n := c.nodes[m.ID]; {
		case v.Self:
			v.Synced = c.isSynced()
		case n != nil:
			v.Heard = c.hears(n)
			v.Synced = c.takesForSynced(n)
			v.Delay = n.delay
			v.Lag = c.lag(n)
		}
		list = append(list, v)
	}
	return list
}

// lag returns how many records this node has logged and another has not. It looks only
// at the epochs that the node lagged in at the last call, or that have changed since.
func (c *Core) lag(n *node) (records uint64) {
	for e := c.lastChanged; e != nil && e.change > n.lagAsOf; e = e.older {
		if !n.shown[e.EpochID].Logged.Covers(e.logged) {
			n.mayLag = append(n.mayLag, e)
		}
	}
	n.lagAsOf = c.changes
	slices.SortFunc(n.mayLag, func(a, b *epoch) int { return a.Compare(b.EpochID) })
	n.mayLag = slices.DeleteFunc(slices.Compact(n.mayLag), func(e *epoch) bool {
		lacks := e.logged.Minus(n.shown[e.EpochID].Logged)
		for _, r := range lacks {
			records += r.To - r.From + 1
		}
		return len(lacks) == 0
	})
	return records
}

// hears reports whether a node has answered a recent heartbeat.
func (c *Core) hears(n *node) bool { return n.heard > 0 && c.now-n.heard <= heardWithin }

// takesForSynced reports whether another node counts as synced. One that reaches
// only a minority answers that minority, but must not get its work.
func (c *Core) takesForSynced(n *node) bool { return n.entered && !n.unsynced && c.hears(n) }

// SyncedMembers returns the ids of the synced members, sorted.
func (c *Core) SyncedMembers() []NodeID {
	var list []NodeID
	for _, m := range c.members {
		n := c.nodes[m.ID]
		self := m.ID == c.config.Self.Node
		if m.Counts() && (self && c.isSynced() || !self && n != nil && c.takesForSynced(n)) {
			list = append(list, m.ID)
		}
	}
	slices.Sort(list)
	return list
}

// Peer returns the id that the peer of a stream claims to have. ready says
// whether the stream is in use and the peer has shown everything that it has
// logged.
func (c *Core) Peer(conn Conn) (id NodeID, ready bool) {
	p := c.peers[conn]
	if p == nil {
		return 0, false
	}
	return p.hello.Node, p.accepted && p.receivedFull
}

// Newest returns the id of the last record that this node issued.
func (c *Core) Newest() RecordID { return RecordID{EpochID: c.own.EpochID, Seq: c.issued} }

// Has reports whether this node has a record, or has raised everything in its
// place.
func (c *Core) Has(id RecordID) bool { return c.had(id.EpochID).Contains(id.Seq) }

// LoggedBy returns the sequence up to which a node has shown that it has logged
// all records of an epoch. Records that this process has not applied, and does
// not expect soon, are left out of account. So are folded ones, see [Drop].
func (c *Core) LoggedBy(id NodeID, of EpochID) uint64 {
	n := c.nodes[id]
	if n == nil {
		return 0
	}
	e := c.epochs[of]
	excused := c.excused(e)
	if e != nil {
		excused.Add(1, e.folded)
	}
	return n.shown[of].Logged.Missing(excused, 1<<62).From - 1
}
