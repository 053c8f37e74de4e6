package cache

import (
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// These bound the generations of single keys, and those of tags and prefixes.
const (
	maxKeyGenerations  = 65536
	maxWideGenerations = 65536
)

// scoped is a tag, a prefix or, without a text, all names. It is so in one
// registry or, without a registry, in all of them.
type scoped struct{ registry, text string }

// generations remember the newest invalidation of each selector. With them the
// cache can tell whether an invalidation came after an entry was fetched. They
// have no lock of their own: the order lock protects those of the core.
type generations struct {
	position registry.Position // of the newest invalidation applied
	// floor stands for the generations that were forgotten. A fetch that began
	// below it counts as covered, because nobody can tell any more.
	floor registry.Generation
	// diskFloor is the same for entries on disk. It rises if generations are
	// forgotten before the entries on disk were marked with them.
	diskFloor registry.Generation

	keys                  keyGenerations
	tags, prefixes, whole map[scoped]*registry.Generation
	lengths               map[int]int // how many prefixes there are of each length

	// foldsCase reports whether a registry's names ignore case. The fence raises a prefix of
	// such a registry in lower case too.
	foldsCase func(registryName string) bool

	mostKeys, mostWide int
}

func newGenerations(position registry.Position, foldsCase func(string) bool) generations {
	return generations{
		position: position, foldsCase: foldsCase, mostKeys: maxKeyGenerations, mostWide: maxWideGenerations,
		keys: newKeyGenerations(),
		tags: map[scoped]*registry.Generation{}, prefixes: map[scoped]*registry.Generation{}, whole: map[scoped]*registry.Generation{},
		lengths: map[int]int{},
	}
}

// next takes a position.
func (g *generations) next() registry.Position {
	g.position++
	return g.position
}

// raiseKey notes that k was invalidated at a position. If there are too many
// keys, it forgets the oldest and raises the floor.
func (g *generations) raiseKey(k registry.Key, m registry.Mode, position registry.Position) {
	g.keys.raise(k, m, position, g.mostKeys, func(old *registry.Generation) { g.floor.Merge(old.Lifted(old.Newest())) })
}

// raiseWide notes that a tag, a prefix, a registry or everything was
// invalidated.
func (g *generations) raiseWide(s registry.Selector, m registry.Mode, position registry.Position) {
	table, at := g.whole, scoped{registry: s.Key.Registry}
	switch {
	case s.Tag != "":
		table, at.text = g.tags, s.Tag
	case s.Prefix != "":
		table, at.text = g.prefixes, s.Prefix
		if g.prefixes[at] == nil {
			g.lengths[len(s.Prefix)]++
		}
	}
	gen := table[at]
	if gen == nil {
		gen = new(registry.Generation)
		table[at] = gen
	}
	gen.Raise(m, position)
}

// modeSince returns the strictest mode of the invalidations above asOf that are
// known to cover a record with this key and these tags.
func (g *generations) modeSince(k registry.Key, tags []string, asOf registry.Position) registry.Mode {
	if asOf >= g.position {
		return registry.ModeNone
	}
	m := g.modeIn(scoped{}, g.whole, asOf)
	m = max(m, g.modeIn(scoped{registry: k.Registry}, g.whole, asOf))
	if gen := g.keys.get(k); gen != nil {
		m = max(m, gen.ModeSince(asOf))
	}
	if len(g.tags) > 0 {
		for _, t := range tags {
			m = max(m, g.modeIn(scoped{"", t}, g.tags, asOf), g.modeIn(scoped{k.Registry, t}, g.tags, asOf))
		}
	}
	g.eachPrefix(k, func(gen *registry.Generation) { m = max(m, gen.ModeSince(asOf)) })
	return m
}

// eachPrefix calls visit with the generations of the prefixes that cover a key.
func (g *generations) eachPrefix(k registry.Key, visit func(*registry.Generation)) {
	if len(g.lengths) == 0 {
		return
	}
	if g.foldsCase(k.Registry) {
		k.Name = strings.ToLower(k.Name)
	}
	for n := range g.lengths {
		if n > len(k.Name) {
			continue
		}
		for _, in := range [...]string{"", k.Registry} {
			if gen := g.prefixes[scoped{in, k.Name[:n]}]; gen != nil {
				visit(gen)
			}
		}
	}
}

func (g *generations) modeIn(at scoped, table map[scoped]*registry.Generation, asOf registry.Position) registry.Mode {
	if gen := table[at]; gen != nil {
		return gen.ModeSince(asOf)
	}
	return registry.ModeNone
}

// worstModeSince is like modeSince, but also counts the generations that were
// forgotten. So it is the mode that a fetch that began at asOf must be given.
func (g *generations) worstModeSince(k registry.Key, tags []string, asOf registry.Position) registry.Mode {
	return max(g.modeSince(k, tags, asOf), g.floor.ModeSince(asOf))
}

// full reports whether there are so many tags and prefixes that a sweep must
// begin.
func (g *generations) full() bool { return len(g.tags)+len(g.prefixes) > g.mostWide }

// overfull reports whether there are so many tags and prefixes that they cannot
// wait for a sweep that the disk holds up.
func (g *generations) overfull() bool { return len(g.tags)+len(g.prefixes) > 4*g.mostWide }

// median returns a position that splits the tag and prefix generations into an
// older and a newer half, about.
func (g *generations) median() registry.Position {
	lowest := g.position
	for _, table := range []map[scoped]*registry.Generation{g.tags, g.prefixes} {
		for _, gen := range table {
			lowest = min(lowest, gen.Newest())
		}
	}
	return lowest + (g.position-lowest)/2
}

// copyWide returns a copy of the generations that forgetWide would forget.
func (g *generations) copyWide(upTo registry.Position) *generations {
	old := newGenerations(upTo, g.foldsCase)
	for at, gen := range g.tags {
		if gen.Newest() <= upTo {
			copied := *gen
			old.tags[at] = &copied
		}
	}
	for at, gen := range g.prefixes {
		if gen.Newest() <= upTo {
			copied := *gen
			old.prefixes[at] = &copied
			old.lengths[len(at.text)]++
		}
	}
	return &old
}

// wideSelectors returns the tags and prefixes that have a generation.
func (g *generations) wideSelectors() (list []registry.Selector) {
	for at := range g.tags {
		list = append(list, registry.Selector{Key: registry.Key{Registry: at.registry}, Tag: at.text})
	}
	for at := range g.prefixes {
		list = append(list, registry.Selector{Key: registry.Key{Registry: at.registry}, Prefix: at.text})
	}
	return list
}

// wideGeneration returns the newest positions, by mode, at which a tag or a
// prefix of the record was invalidated.
func (g *generations) wideGeneration(k registry.Key, tags []string) (marks registry.Generation) {
	add := func(gen *registry.Generation) {
		if gen != nil {
			marks.Merge(*gen)
		}
	}
	for _, t := range tags {
		add(g.tags[scoped{"", t}])
		add(g.tags[scoped{k.Registry, t}])
	}
	g.eachPrefix(k, add)
	return marks
}

// forgetWide forgets the tag and prefix generations up to a position. All
// entries must have been marked with them. It raises the floor to a new
// position, so that a fetch that is under way counts as covered. It returns the
// generations that it forgot, merged, and that position.
func (g *generations) forgetWide(upTo registry.Position) (forgotten registry.Generation, position registry.Position) {
	for at, gen := range g.tags {
		if gen.Newest() <= upTo {
			delete(g.tags, at)
			forgotten.Merge(*gen)
		}
	}
	for at, gen := range g.prefixes {
		if gen.Newest() <= upTo {
			delete(g.prefixes, at)
			forgotten.Merge(*gen)
			if g.lengths[len(at.text)]--; g.lengths[len(at.text)] == 0 {
				delete(g.lengths, len(at.text))
			}
		}
	}
	position = g.next()
	g.floor.Merge(forgotten.Lifted(position))
	return forgotten, position
}
