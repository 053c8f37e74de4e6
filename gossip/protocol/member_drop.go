package protocol

import "slices"

// Rows of members that are out keep older lists and records from bringing those
// members back. So that the rows need not stay for ever, one more row has the
// floor as its Entry, and stands for all rows with an Entry up to the floor.
// Each new Entry is above all that its node knows, and the floor stays below
// those of the members. Rows of expelled members and barred keys always stay.
const floorID NodeID = 0 // the lowest, so that the floor comes first in a list

const keptRows = 32

// floorRow looks like a key, because disks and nodes of 0.9 have it in that form.
func floorRow(floor uint64) Member {
	return Member{ID: floorID, Entry: floor, Out: true, Key: true, Name: "dropped-rows"}
}

func (c *Core) isDropped(m Member) bool {
	floor, ok := c.members[floorID]
	return ok && m.Entry <= floor.Entry && m.ID != floorID && !m.Expelled
}

// nextEntry returns an Entry above all that this node knows.
func (c *Core) nextEntry() (entry uint64) {
	for _, m := range c.allMembers() {
		entry = max(entry, m.Entry)
	}
	return entry + 1
}

// raiseFloor drops the oldest rows of members that are out, if there are more
// than twice as many as are to be kept. It waits until every member has moved its
// own Entry above them. A dead member does not, so nothing is dropped
// while the cluster has one from that time.
func (c *Core) raiseFloor() {
	var out []uint64
	lowest := ^uint64(0)
	for _, m := range c.allMembers() {
		if !m.Out {
			lowest = min(lowest, m.Entry)
		} else if !m.Expelled && m.ID != floorID {
			out = append(out, m.Entry)
		}
	}
	if len(out) <= 2*c.config.KeepRows || !c.isSynced() || c.entry.pending || c.leave.stage != staying {
		return
	}
	slices.Sort(out)
	switch floor := out[len(out)-c.config.KeepRows-1]; {
	case c.members[c.config.Self.Node].Entry <= floor:
		c.issueEntry(true)
	case lowest > floor && len(c.partings.of) == 0:
		c.mergeMember(floorRow(floor))
	}
}

// dropRows removes the rows that the floor stands for. They may be those of
// members, and this node's own, if this node was away for long or is of another
// cluster. Then it enters anew.
func (c *Core) dropRows() {
	for id, m := range c.members {
		if !c.isDropped(m) {
			continue
		}
		delete(c.members, id)
		delete(c.partings.of, id)
		if n := c.nodes[id]; n != nil && c.streams[id] == nil {
			c.forgetReached(n)
			delete(c.nodes, id)
		}
		if id == c.config.Self.Node && !c.leave.frozen() {
			c.entry = entry{}
		}
	}
}

// lift handles a row that the floor stands for. If its node is connected, it is
// shown as out just above the floor, and so enters anew.
func (c *Core) lift(m Member) {
	if _, known := c.members[m.ID]; !known && !m.Out && c.streams[m.ID] != nil {
		m.Entry, m.Out = c.members[floorID].Entry+1, true
		c.mergeMember(m)
	}
}
