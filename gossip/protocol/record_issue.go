package protocol

import "slices"

// sendIssued takes over records that this node has issued, and sends them to
// its peers.
func (c *Core) sendIssued(e Issued) {
	e.Records = inSequence(e.Records)
	for _, r := range e.Records {
		if r.ID.EpochID != c.own.EpochID {
			c.do(Gossip{r}) // this node's epoch ended while the journal wrote the record
			continue
		}
		c.issued = max(c.issued, r.ID.Seq)
		c.own.noteExists(r.ID.Seq, c.now)
		c.own.add(r)
		if e.Durable {
			c.own.logged.Add(r.ID.Seq, r.ID.Seq)
		}
		c.checkHoles(c.own)
		if r.Change != nil {
			c.issuedChange(r)
		}
	}
	c.noteChange(c.own)
	c.noteSent()
	c.sendOwn(e.Records)
	for _, r := range e.Records {
		c.do(Gossip{r})
	}
}

// noteLogged notes which records are on disk, and shows that to their origins,
// which may be waiting for it.
func (c *Core) noteLogged(ids []RecordID) {
	var waiting []*peer
	for _, id := range ids {
		e := c.epoch(id.EpochID)
		e.logged.Add(id.Seq, id.Seq)
		if e == c.own { // this node issued the record before it was known to be on disk
			if c.issued < id.Seq {
				c.issued, e.newest = id.Seq, max(e.newest, id.Seq) // its mode is not known here, so it may be hard
			}
			e.noteExists(id.Seq, c.now)
			e.have.Add(id.Seq, id.Seq)
			c.checkHoles(e)
		}
		c.noteChange(e)
		c.noteCheckpointLogged(id.EpochID)
		if p := c.streams[id.Origin]; p != nil && !slices.Contains(waiting, p) {
			waiting = append(waiting, p)
		}
	}
	c.admitAll()
	for _, p := range waiting {
		c.sendState(p, false)
		c.sendFence(p)
	}
}
