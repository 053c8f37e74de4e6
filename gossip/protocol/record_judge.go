package protocol

import (
	"cmp"
	"slices"
)

// A verdict says what happens to a record that a peer sent.
type verdict uint8

const (
	accepted verdict = iota // it is new, and is applied
	repeated                // this node has it, or has raised everything in its place
	ignored                 // it is this node's own, is not valid, or comes while this node leaves
	refused                 // it is from this node's present epoch, but this node never issued it
)

// judge judges a record that a peer sent.
func (c *Core) judge(r Record) verdict {
	switch {
	case c.leave.frozen(), r.ID.Seq == 0:
		return ignored
	case r.ID.EpochID == c.own.EpochID && r.ID.Seq > c.issued:
		return refused // the machine was copied, or set back to an earlier state
	case r.ID.EpochID == c.own.EpochID:
		return ignored
	case c.epoch(r.ID.EpochID).have.Contains(r.ID.Seq):
		return repeated
	}
	return accepted
}

// acceptRecords judges the records that a peer sent, applies the new ones, and
// returns them. If it refuses a record, this node begins anew.
func (c *Core) acceptRecords(records []Record) (news []Record) {
	for _, r := range records {
		v := c.judge(r)
		if v == refused {
			c.renew(false, ReasonRestored)
			return nil
		}
		if v == ignored {
			continue
		}
		e := c.epoch(r.ID.EpochID)
		e.noteExists(r.ID.Seq, c.now)
		if v == accepted {
			e.add(r)
			c.noteFound(e, Ranges{{r.ID.Seq, r.ID.Seq}})
			news = append(news, r)
		}
		c.checkHoles(e)
	}
	if len(news) == 0 {
		return nil
	}
	for _, r := range news {
		if r.Change != nil {
			c.acceptChange(r)
		}
	}
	news = inSequence(news)
	others := c.acceptCheckpoints(news)
	if c.ended {
		return nil
	}
	if len(others) > 0 {
		c.do(Log{Records: others, Members: c.unsavedMembers()})
	}
	c.updateAllReached()
	return news
}

// acceptChange takes over a member's change that a peer issued. A member that
// announces its own leaving is not synced any more, so nobody has to wait for
// it.
func (c *Core) acceptChange(r Record) {
	c.mergeMember(*r.Change)
	if m := *r.Change; m.Out && m.ID == r.ID.Origin && m.Entry == c.members[m.ID].Entry {
		c.endParting(m.ID)
	}
}

// inSequence returns records in order, because journals write them faster that
// way.
func inSequence(list []Record) []Record {
	byID := func(a, b Record) int { return cmp.Or(a.ID.Compare(b.ID.EpochID), cmp.Compare(a.ID.Seq, b.ID.Seq)) }
	if slices.IsSortedFunc(list, byID) {
		return list
	}
	list = slices.Clone(list)
	slices.SortFunc(list, byID)
	return list
}

// noteHint notes that a record of another node is said to exist. Until the
// record arrives or is set aside, it is a hole.
func (c *Core) noteHint(id RecordID) {
	if c.leave.frozen() || id.Seq == 0 || id.EpochID == c.own.EpochID {
		return
	}
	e := c.epoch(id.EpochID)
	e.noteMayExist(id.Seq, c.now)
	c.checkHoles(e)
}
