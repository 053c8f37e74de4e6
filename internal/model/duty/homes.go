package duty

import "slices"

// KeepsCopies reports whether a member can be a home.
func (m *Member) KeepsCopies() bool { return m.Synced && m.Said != nil && m.Said.Disk != 0 }

// Homes returns the two members that are to keep the response of a name on their disks, or as many as there are.
// They rank as for [Group.Owner], so the first one is the owner while all are equally able. But who
// reaches the origin does not count, or each outage would move copies.
func (g *Group) Homes(name string) []Worker {
	if g == nil {
		return nil
	}
	homes := make([]Worker, 0, 3)
	for _, w := range g.All {
		if w.KeepsCopies() {
			at := len(homes)
			for at > 0 && Outranks(w.ID, homes[at-1].ID, g.Own.Name, name) {
				at--
			}
			homes = slices.Insert(homes, at, w)
			homes = homes[:min(len(homes), 2)]
		}
	}
	return homes
}

// Outranks reports whether a member ranks higher than another for a name.
func Outranks(member, other uint64, registry, name string) bool {
	best := choice{registry: registry, name: name}
	return member != other && best.offer(other) && best.offer(member)
}

// Roster returns a digest of the members that keep copies, and of their disks. Members that hear the
// same have the same one. It is 0 if there are none.
func (t *Table) Roster() (digest uint64) {
	for _, m := range t.Members() {
		if m.KeepsCopies() {
			digest += Mix(Mix(m.ID) ^ m.Said.Disk)
		}
	}
	return digest
}

// Surveyed reports whether all members that keep copies have offered theirs under the present roster.
func (t *Table) Surveyed() bool {
	roster := t.Roster()
	return !slices.ContainsFunc(t.Members(), func(m Member) bool { return m.KeepsCopies() && m.Said.Surveyed != roster })
}
