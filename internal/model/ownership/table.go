package ownership

import "slices"

// A Table says who does what, from the view of one node. It never changes. The
// nil Table is that of a node which hears nobody.
type Table struct {
	members    []Member
	registries map[string]*Group
	feeds      map[string]*Group
}

// A Group is the members that have a registry or a feed with the same
// fingerprint as this node.
type Group struct {
	Own Capability // what this node announced
	All []Worker   // the synced ones, in the order of the members
	// Able are those of All that are best able to do the work. Each name has its
	// owner among them.
	Able []Worker

	company bool // see Apart
	byDisks bool // see ranksByDisks
}

// A Worker is a member with what it announced about one registry or feed.
type Worker struct {
	*Member
	*Capability
}

// Choose returns the table of the member that has Self set.
func Choose(members []Member) *Table {
	t := &Table{members: members}
	t.registries = t.group(func(a *Announcement) []Capability { return a.Registries })
	t.feeds = t.group(func(a *Announcement) []Capability { return a.Feeds })
	return t
}

func (t *Table) group(capabilities func(*Announcement) []Capability) map[string]*Group {
	groups := map[string]*Group{}
	if i := slices.IndexFunc(t.members, func(m Member) bool { return m.Self }); i >= 0 {
		for _, own := range capabilities(t.members[i].Said) {
			groups[own.Name] = &Group{Own: own}
		}
	}
	for i := range t.members {
		m := &t.members[i]
		list := capabilities(m.Said)
		for j := range list {
			if g := groups[list[j].Name]; g != nil {
				g.add(Worker{m, &list[j]})
			}
		}
	}
	for _, g := range groups {
		g.Able, g.company = ablest(g.All), g.company || len(t.members) == 1
		g.byDisks = g.ranksByDisks()
	}
	return groups
}

func (g *Group) add(w Worker) {
	alike := w.Fingerprint == g.Own.Fingerprint
	if alike && w.Synced {
		g.All = append(g.All, w)
	}
	g.company = g.company || !w.Self && (alike || !w.Watches)
}

// ablest returns the workers with the highest rank.
func ablest(all []Worker) []Worker {
	best := 0
	for _, w := range all {
		best = max(best, w.rank())
	}
	lesser := func(w Worker) bool { return w.rank() < best }
	if !slices.ContainsFunc(all, lesser) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), lesser)
}

// rank orders workers: to reach the registry counts most, then to watch it, and
// then to stay.
func (w Worker) rank() (rank int) {
	for _, good := range []bool{w.Reaches, w.Watches, !w.Said.Draining} {
		if rank *= 2; good {
			rank++
		}
	}
	return rank
}

// Members returns the members that are heard, and this node. The caller must not
// change them.
func (t *Table) Members() []Member {
	if t == nil {
		return nil
	}
	return t.members
}

// Own returns this node, or the zero value.
func (t *Table) Own() Member {
	for _, m := range t.Members() {
		if m.Self {
			return m
		}
	}
	return Member{}
}

// Named returns the id of the member with a name, or 0.
func (t *Table) Named(node string) uint64 {
	for _, m := range t.Members() {
		if m.Node == node {
			return m.ID
		}
	}
	return 0
}

// Registry returns the group of a registry, or nil if this node has not announced
// it.
func (t *Table) Registry(name string) *Group {
	if t == nil {
		return nil
	}
	return t.registries[name]
}

// Feed returns the group of a feed, or nil if this node has not announced it.
func (t *Table) Feed(name string) *Group {
	if t == nil {
		return nil
	}
	return t.feeds[name]
}

// Owner returns the member that fetches and watches a name of the group's
// registry. ok is false if there is none, and each node has to help itself.
func (g *Group) Owner(name string) (w Worker, ok bool) {
	if g == nil {
		return w, false
	}
	return g.heaviest(g.Able, name)
}

// Deputy returns the member that would own a name without this node, if that
// member reaches the registry.
func (g *Group) Deputy(name string) (w Worker, ok bool) {
	if w, ok = g.Owner(name); ok && w.Self {
		w, ok = g.successor(w, name)
	}
	return w, ok && w.Reaches
}

func (g *Group) successor(of Worker, name string) (w Worker, ok bool) {
	return g.heaviest(ablest(slices.DeleteFunc(slices.Clone(g.All), func(w Worker) bool { return w.ID == of.ID })), name)
}

// Shared reports whether another member is in the group.
func (g *Group) Shared() bool {
	return g != nil && slices.ContainsFunc(g.All, func(w Worker) bool { return !w.Self })
}

// Apart reports whether there are other members, and each of them either lacks the
// registry, or has another fingerprint and watches it.
func (g *Group) Apart() bool { return g != nil && !g.company }

func (g *Group) heaviest(among []Worker, name string) (Worker, bool) {
	if len(among) > 0 && among[0].Whole {
		name = ""
	}
	return g.best(among, name, func(Worker) bool { return true })
}

// best returns the worker that ranks highest for a name, of those that fit.
func (g *Group) best(among []Worker, name string, fits func(Worker) bool) (winner Worker, ok bool) {
	best := choice{registry: g.Own.Name, name: name}
	for _, w := range among {
		var size uint64
		if g.byDisks {
			size = w.Said.Size
		}
		if fits(w) && best.offerSized(w.ID, size) {
			winner = w
		}
	}
	return winner, best.id != 0
}

// feedKey stands for a feed. No registry has an entry of this name.
const feedKey = "/feed"

// Reader returns the member that reads the group's feed for all.
func (g *Group) Reader() (w Worker, ok bool) { return g.Owner(feedKey) }

// NextReader returns the member that would read the feed without this reader.
func (g *Group) NextReader(reader Worker) (w Worker, ok bool) { return g.successor(reader, feedKey) }

// KeepsPlace reports whether this node is the one that tells the broker how far
// a feed was read. A feed's name has one place, but may have several readers:
// during a hand-over, and with different fingerprints.
func (t *Table) KeepsPlace(feed string) bool {
	var readers []Worker
	for i := range t.Members() {
		m := &t.members[i]
		if m.Synced {
			if j := slices.IndexFunc(m.Said.Feeds, func(d Capability) bool { return d.Name == feed }); j >= 0 {
				readers = append(readers, Worker{m, &m.Said.Feeds[j]})
			}
		}
	}
	keeper, ok := (&Group{Own: Capability{Name: feed}, Able: ablest(readers)}).Reader()
	return !ok || keeper.Self
}

// OwnerAmongAll returns the owner of a name among all synced members, whatever
// they announce, or 0 if there are none. If the result is able,
// [Group.Owner] returns it too.
func (t *Table) OwnerAmongAll(registry, name string) uint64 {
	best := choice{registry: registry, name: name}
	for _, m := range t.Members() {
		if m.Synced {
			best.offer(m.ID)
		}
	}
	return best.id
}
