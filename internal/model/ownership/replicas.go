package ownership

import "slices"

// KeepsCopies reports whether a member can be a replica.
func (m *Member) KeepsCopies() bool { return m.Synced && m.Said.Disk != 0 }

// Replicas returns the two members that are to keep the response of a name on their disks, or as many as there are.
func (g *Group) Replicas(name string) []Worker { return g.Ranking(name, 2) }

// Ranking returns up to so many members that keep copies, in the order in which they take the response of a name.
//
// They rank as for [Group.Owner], so the first one is the owner while all are equally able. But who reaches the origin
// does not count, or each outage would move copies. The second is the best one outside the zone of the first, if there is any.
func (g *Group) Ranking(name string, most int) []Worker {
	if g == nil {
		return nil
	}
	ranked := make([]Worker, 0, min(most, len(g.All)))
	for len(ranked) < most {
		isLeft := func(w Worker) bool { return w.KeepsCopies() && !slices.Contains(ranked, w) }
		next, ok := Worker{}, false
		if len(ranked) == 1 && g.byDisks && ranked[0].Zone != "" {
			next, ok = g.best(g.All, name, func(w Worker) bool { return isLeft(w) && w.Zone != ranked[0].Zone })
		}
		if !ok {
			next, ok = g.best(g.All, name, isLeft)
		}
		if !ok {
			break
		}
		ranked = append(ranked, next)
	}
	return ranked
}

// ranksByDisks reports whether sizes and zones count in a group. A member without a disk has no size,
// and all must choose alike.
func (g *Group) ranksByDisks() bool {
	return g.Own.Replicated && !slices.ContainsFunc(g.All, func(w Worker) bool { return w.Said.Size == 0 })
}

// ByDisks reports the same. g may be nil.
func (g *Group) ByDisks() bool { return g != nil && g.byDisks }

// Roster returns a digest of the members that keep copies, and of their disks. Members that hear the
// same have the same one. It is 0 if there are none.
func (t *Table) Roster() (digest uint64) {
	for _, m := range t.Members() {
		digest += m.PartOfRoster()
	}
	return digest
}

// PartOfRoster returns what a member adds to [Table.Roster].
func (m *Member) PartOfRoster() uint64 {
	if !m.KeepsCopies() {
		return 0
	}
	return Mix(Mix(m.ID) ^ m.Said.Disk)
}

// Keeps reports whether a member is in the roster.
func (t *Table) Keeps(id uint64) bool {
	return slices.ContainsFunc(t.Members(), func(m Member) bool { return m.ID == id && m.KeepsCopies() })
}

// Rebalanced reports whether all members that keep copies have offered theirs under the present roster.
func (t *Table) Rebalanced() bool {
	roster := t.Roster()
	return !slices.ContainsFunc(t.Members(), func(m Member) bool { return m.KeepsCopies() && m.Said.Rebalanced != roster })
}
