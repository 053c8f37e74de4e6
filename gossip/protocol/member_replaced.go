package protocol

import (
	"cmp"
	"slices"
)

// Replaced returns a member that the caller should [Forget] now, because it does not
// answer and a new member has entered at its address.
//
// The member may be alive all the same, beyond a partition or at another address.
// Forgetting one live member is safe, since each majority without it shares a node with
// each majority that counts it. That is not true of two. So the members go one at a time,
// in an order that all nodes know, and only while a synced majority has had the same list
// for fenceAfter. By then that majority has what was confirmed under the list before.
func (c *Core) Replaced() (old Member, ok bool) {
	if len(c.absences.members) == 0 || len(c.partings.of) > 0 || !c.isSynced() {
		return Member{}, false
	}
	old, successors := c.firstReplaced()
	synced := c.SyncedMembers()
	isSynced := func(m Member) bool { return slices.Contains(synced, m.ID) }
	absent := c.isSteady() && slices.Contains(c.absences.members, old.ID)
	if !absent || len(synced) < c.majority() || !slices.ContainsFunc(successors, isSynced) {
		return Member{}, false
	}
	return old, true
}

// firstReplaced returns the member whose address was taken first, and the newer members
// that have it. It reads only the list, so nodes that hear different members still agree.
func (c *Core) firstReplaced() (old Member, successors []Member) {
	list := slices.DeleteFunc(c.Members(), func(m Member) bool { return m.Out || m.Address == "" })
	slices.SortStableFunc(list, func(a, b Member) int { return cmp.Compare(a.Entry, b.Entry) })
	oldest := map[string]Member{}
	for i, m := range list {
		if old, taken := oldest[m.Address]; taken {
			return old, slices.DeleteFunc(list[i:], func(m Member) bool { return m.Address != old.Address })
		}
		oldest[m.Address] = m
	}
	return Member{}, nil
}

// listedAddress returns the address for this node's row. Only a new member takes an
// address over. A known one that returns at another's address, as pods do, lists none
// until that other member has moved too, or is out. So no node of any version finds
// anybody replaced. Peers still reach it, since they dial the other's address.
func (c *Core) listedAddress() string {
	self := c.config.Self
	claims := func(m Member) bool { return m.ID != self.Node && !m.Out && m.Address == self.Address }
	if c.hasReturned() && slices.ContainsFunc(c.allMembers(), claims) {
		return ""
	}
	return self.Address
}

// hasReturned reports whether this node was a member before it came to its address.
// That stays true once it is listed there, because it may hear of another's claim late.
func (c *Core) hasReturned() bool {
	me, known := c.members[c.config.Self.Node]
	return c.entry.returned || known && (me.Out || me.Address != c.config.Self.Address)
}
