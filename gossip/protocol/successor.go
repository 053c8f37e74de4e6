package protocol

import "maps"

// Successor returns the core that replaces c in the running process.
// config.Marks says what the journal has now. The journal may have let go of
// records that this process never applied. Then lost is true, and the caller
// has to carry out the returned Raise at once. c is nil when the process
// starts.
func (c *Core) Successor(now Time, config Config) (next *Core, instead Raise, lost bool) {
	if c == nil {
		return New(now, config), Raise{}, false
	}
	config.Applied = c.Unlogged(config.Marks)
	instead, lost = c.RaiseFor(config.Marks)
	next = New(now, config)
	for id, e := range c.epochs {
		if e.issuedHere {
			next.epoch(id).issuedHere = true
		} else if e.greatest > e.proven { // the caller has applied hints, so LoggedBy has to excuse them again
			next.noteHint(RecordID{EpochID: id, Seq: e.greatest})
		}
	}
	return next, instead, lost
}

// Unlogged returns the records that this core and earlier ones in the process
// applied, and that the journal lacks according to its marks. The next core in
// the process needs them.
func (c *Core) Unlogged(marks []Mark) map[EpochID]Ranges {
	applied := map[EpochID]Ranges{}
	for id, r := range c.config.Applied {
		applied[id] = r.Clone()
	}
	for id, e := range c.epochs {
		r := applied[id]
		r.Unite(e.have)
		applied[id] = r
	}
	for _, m := range marks {
		applied[m.EpochID] = applied[m.EpochID].Minus(m.Logged)
	}
	maps.DeleteFunc(applied, func(_ EpochID, r Ranges) bool { return len(r) == 0 })
	return applied
}

// RaiseFor returns what a node has to raise when it begins anew in a running
// process, with a journal that has these marks. If the journal let go of
// records that this core never had, that is everything. A process that has just
// started holds nothing that could be raised.
func (c *Core) RaiseFor(marks []Mark) (r Raise, ok bool) {
	for _, m := range marks {
		missing := c.had(m.EpochID).Missing(nil, m.Start-1)
		if missing.From > missing.To {
			continue
		}
		r.Adopt = append(r.Adopt, Adoption{EpochID: m.EpochID, Upto: m.Start - 1, Hard: m.Hard})
		r.Mode = max(r.Mode, ModeVerify)
		if m.Hard >= missing.From {
			r.Mode = ModeHard
		}
	}
	return r, len(r.Adopt) > 0
}
