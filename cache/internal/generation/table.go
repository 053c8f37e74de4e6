// Package generation remembers invalidations, so that the cache can invalidate
// lazily.
//
// Each invalidation takes the next position of a counter. A [Table] keeps, for each
// selector and mode, the position of the newest invalidation: the selector's
// generation. A cache entry keeps the position at which its fetch began, asOf. An
// invalidation covers an entry if it selects the entry and has a later position.
// So invalidating a tag is one write to a table, however many entries have the tag.
//
// The table is bounded. When it forgets a generation it raises a floor, below which
// every fetch counts as covered. Forgetting can therefore cause needless fetches,
// but no stale answer.
//
// A [History] maps the ids that invalidations have in the cluster to this node's
// positions. [Recent] keeps ids and times for explanations, and decides nothing.
//
// No type here is safe for concurrent use. The cache holds its order lock.
package generation

import (
	"slices"
	"unsafe"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// These bound the generations of single keys, and those of tags and prefixes.
const (
	maxKeyGenerations  = 65536
	maxWideGenerations = 65536
)

// A scope is a tag, a prefix or, without a text, all names. It applies to one
// registry or, without a registry, to all of them.
// Only a prefix can have a host, and its text may then be empty.
type scope struct{ registry, text, host string }

// A Table has the generation of each selector. Selectors of a tag, a prefix, a
// registry or everything are called wide.
type Table struct {
	position registry.Position
	// floor stands for the generations that were forgotten. A fetch that began
	// below it counts as covered, because nobody can tell any more.
	floor registry.Generation
	// diskFloor is the same for entries on disk. It rises if generations are
	// forgotten before the entries on disk were marked with them.
	diskFloor registry.Generation

	keys                  keyGenerations
	tags, prefixes, whole map[scope]*registry.Generation
	prefixLengths         map[int]int                    // how many prefixes there are of each length
	hashedLengths         map[int]int                    // the same for those that are compared with [mirror.AppendHashedURL]
	hosts                 map[scope][]string             // by a prefix without a host: those with which it is in prefixes
	anyTag                map[string]registry.Generation // of all tags together, by registry

	appendNormal     func(dst []byte, k registry.Key) []byte
	normal           []byte // is reused, because a hit that follows an invalidation must not allocate
	maxKeys, maxWide int
}

// NewTable returns an empty table at a position. appendNormal appends the form that all equal
// spellings of a name have in common, such as lower case. The caller must raise each prefix in that form too.
func NewTable(position registry.Position, appendNormal func(dst []byte, k registry.Key) []byte) *Table {
	return &Table{
		position: position, appendNormal: appendNormal, maxKeys: maxKeyGenerations, maxWide: maxWideGenerations,
		keys: newKeyGenerations(),
		tags: map[scope]*registry.Generation{}, prefixes: map[scope]*registry.Generation{}, whole: map[scope]*registry.Generation{},
		prefixLengths: map[int]int{}, hashedLengths: map[int]int{}, anyTag: map[string]registry.Generation{},
		hosts: map[scope][]string{},
	}
}

// SetLimits sets how many generations of keys, and of tags and prefixes, the table
// holds. Tests use it to make the table forget.
func (t *Table) SetLimits(keys, wide int) { t.maxKeys, t.maxWide = keys, wide }

// Position returns the newest position that was taken.
func (t *Table) Position() registry.Position { return t.position }

// Next takes the next position.
func (t *Table) Next() registry.Position {
	t.position++
	return t.position
}

// AdvanceTo notes that a position was taken before a restart.
func (t *Table) AdvanceTo(position registry.Position) { t.position = max(t.position, position) }

// RaiseKey notes that k was invalidated at a position. If there are too many
// keys, it forgets the oldest and raises the floor.
func (t *Table) RaiseKey(k registry.Key, m registry.Mode, position registry.Position) {
	t.keys.raise(k, m, position, t.maxKeys, func(old *registry.Generation) { t.floor.Merge(old.Lifted(old.Newest())) })
}

// RaiseWide notes that a tag, a prefix, a registry or everything was
// invalidated.
func (t *Table) RaiseWide(s registry.Selector, m registry.Mode, position registry.Position) {
	table, at := t.whole, scope{registry: s.Key.Registry}
	switch {
	case s.Tag != "":
		table, at.text = t.tags, s.Tag
		if all := t.anyTag[at.registry]; !mirror.IsCredentialTag(s.Tag) { // no page is published with that
			all.Raise(m, position)
			t.anyTag[at.registry] = all
		}
	case s.Prefix != "" || s.Host != "":
		table = t.prefixes
		at.text, at.host = s.Prefix, s.Host
		if t.prefixes[at] == nil {
			t.indexPrefix(at)
		}
	}
	gen := table[at]
	if gen == nil {
		gen = new(registry.Generation)
		table[at] = gen
	}
	gen.Raise(m, position)
}

// indexPrefix lets [Table.eachPrefix] find a new prefix.
func (t *Table) indexPrefix(at scope) {
	t.countPrefix(at.text, 1)
	if at.host != "" {
		prefix := scope{registry: at.registry, text: at.text}
		t.hosts[prefix] = append(t.hosts[prefix], at.host)
	}
}

func (t *Table) unindexPrefix(at scope) {
	t.countPrefix(at.text, -1)
	prefix := scope{registry: at.registry, text: at.text}
	t.hosts[prefix] = slices.DeleteFunc(t.hosts[prefix], func(host string) bool { return host == at.host })
	if len(t.hosts[prefix]) == 0 {
		delete(t.hosts, prefix)
	}
}

func (t *Table) countPrefix(prefix string, more int) {
	count := func(lengths map[int]int) {
		if lengths[len(prefix)] += more; lengths[len(prefix)] == 0 {
			delete(lengths, len(prefix))
		}
	}
	if count(t.prefixLengths); mirror.MayBeHashedURL(prefix) {
		count(t.hashedLengths)
	}
}

// ModeSince returns the strictest mode of the invalidations above asOf that are
// known to cover a record with this key and these tags.
func (t *Table) ModeSince(k registry.Key, tags []string, asOf registry.Position) registry.Mode {
	if asOf >= t.position {
		return registry.ModeNone
	}
	m := max(modeSince(t.whole[scope{}], asOf), modeSince(t.whole[scope{registry: k.Registry}], asOf), modeSince(t.keys.get(k), asOf))
	if len(t.tags) > 0 {
		for _, tag := range tags {
			m = max(m, modeSince(t.tags[scope{text: tag}], asOf), modeSince(t.tags[scope{registry: k.Registry, text: tag}], asOf))
		}
		m = max(m, modeSince(t.tags[scope{registry: k.Registry, text: mirror.NameTag(k.Name)}], asOf))
	}
	t.eachPrefix(k, tags, func(gen *registry.Generation) { m = max(m, gen.ModeSince(asOf)) })
	return m
}

// KeyModeSince is like [Table.ModeSince], but counts only the invalidations of this very name.
func (t *Table) KeyModeSince(k registry.Key, asOf registry.Position) registry.Mode {
	return modeSince(t.keys.get(k), asOf)
}

// KeyGeneration returns the generation of this very name.
func (t *Table) KeyGeneration(k registry.Key) (marks registry.Generation) {
	if gen := t.keys.get(k); gen != nil {
		marks = *gen
	}
	return marks
}

// AnyTagModeSince returns the strictest mode of the invalidations above asOf that select a tag in a registry.
func (t *Table) AnyTagModeSince(registryName string, asOf registry.Position) registry.Mode {
	inAll, inOne := t.anyTag[""], t.anyTag[registryName]
	return max(inAll.ModeSince(asOf), inOne.ModeSince(asOf))
}

// modeSince is [registry.Generation.ModeSince] for a generation that may be nil.
func modeSince(gen *registry.Generation, asOf registry.Position) registry.Mode {
	if gen == nil {
		return registry.ModeNone
	}
	return gen.ModeSince(asOf)
}

// eachPrefix calls visit with the generations of the prefixes that cover a record with this key and these tags.
func (t *Table) eachPrefix(k registry.Key, tags []string, visit func(*registry.Generation)) {
	if len(t.prefixLengths) == 0 {
		return
	}
	t.normal = t.appendNormal(t.normal[:0], k)
	differs := string(t.normal) != k.Name
	for n := range t.prefixLengths {
		for _, in := range [...]string{"", k.Registry} {
			if n <= len(k.Name) {
				t.eachHost(in, k.Name[:n], tags, visit)
			}
			if differs && n <= len(t.normal) {
				t.eachHost(in, asString(t.normal[:n]), tags, visit)
			}
		}
	}
	if len(t.hashedLengths) == 0 {
		return
	}
	end := len(t.normal)
	t.normal = mirror.AppendHashedURL(t.normal, t.normal)
	for n := range t.hashedLengths {
		if end+n <= len(t.normal) {
			t.eachHost(k.Registry, asString(t.normal[end:end+n]), tags, visit)
		}
	}
}

// eachHost calls visit with the generation of a prefix for all hosts, and with those for the hosts that a record may be of.
func (t *Table) eachHost(registryName, prefix string, tags []string, visit func(*registry.Generation)) {
	at := scope{registry: registryName, text: prefix}
	if gen := t.prefixes[at]; gen != nil {
		visit(gen)
	}
	for _, host := range t.hosts[at] {
		if registry.MayBeOfHost(tags, host) {
			visit(t.prefixes[scope{registryName, prefix, host}])
		}
	}
}

// asString spares a hit the allocation of a text that is only looked up.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// WorstModeSince is like ModeSince, but also counts the generations that were
// forgotten. So it is the mode that a fetch that began at asOf must be given.
func (t *Table) WorstModeSince(k registry.Key, tags []string, asOf registry.Position) registry.Mode {
	return max(t.ModeSince(k, tags, asOf), t.floor.ModeSince(asOf))
}

// ForgottenModeSince returns the strictest mode of the forgotten invalidations
// that may have come after asOf.
func (t *Table) ForgottenModeSince(asOf registry.Position) registry.Mode {
	return t.floor.ModeSince(asOf)
}

// UnmarkedModeSince is like [Table.ForgottenModeSince], but counts only the
// invalidations that were forgotten before the entries on disk were marked.
func (t *Table) UnmarkedModeSince(asOf registry.Position) registry.Mode {
	return t.diskFloor.ModeSince(asOf)
}

// RaiseFloor notes that unknown names were invalidated, up to the present position.
func (t *Table) RaiseFloor(m registry.Mode) { t.floor.Raise(m, t.position) }

// WideCount returns how many tags and prefixes have a generation.
func (t *Table) WideCount() int { return len(t.tags) + len(t.prefixes) }

// Full reports whether there are so many tags and prefixes that a sweep must
// begin.
func (t *Table) Full() bool { return t.WideCount() > t.maxWide }

// Overfull reports whether there are so many tags and prefixes that they cannot
// wait for a sweep that the disk holds up.
func (t *Table) Overfull() bool { return t.WideCount() > 4*t.maxWide }

// Median returns a position that splits the tag and prefix generations into an
// older and a newer half, about.
func (t *Table) Median() registry.Position {
	lowest := t.position
	for _, table := range []map[scope]*registry.Generation{t.tags, t.prefixes} {
		for _, gen := range table {
			lowest = min(lowest, gen.Newest())
		}
	}
	return lowest + (t.position-lowest)/2
}

// CopyWide returns a copy of the generations that ForgetWide would forget.
func (t *Table) CopyWide(upTo registry.Position) *Table {
	old := NewTable(upTo, t.appendNormal)
	for at, gen := range t.tags {
		if gen.Newest() <= upTo {
			copied := *gen
			old.tags[at] = &copied
		}
	}
	for at, gen := range t.prefixes {
		if gen.Newest() <= upTo {
			copied := *gen
			old.prefixes[at] = &copied
			old.indexPrefix(at)
		}
	}
	return old
}

// WideSelectors returns the tags and prefixes that have a generation.
func (t *Table) WideSelectors() (list []registry.Selector) {
	for at := range t.tags {
		list = append(list, registry.Selector{Key: registry.Key{Registry: at.registry}, Tag: at.text})
	}
	for at := range t.prefixes {
		list = append(list, registry.Selector{Key: registry.Key{Registry: at.registry}, Prefix: at.text, Host: at.host})
	}
	return list
}

// WideGeneration returns the newest positions, by mode, at which a tag or a
// prefix of the record was invalidated.
func (t *Table) WideGeneration(k registry.Key, tags []string) (marks registry.Generation) {
	add := func(gen *registry.Generation) {
		if gen != nil {
			marks.Merge(*gen)
		}
	}
	for _, tag := range tags {
		add(t.tags[scope{text: tag}])
		add(t.tags[scope{registry: k.Registry, text: tag}])
	}
	add(t.tags[scope{registry: k.Registry, text: mirror.NameTag(k.Name)}])
	t.eachPrefix(k, tags, add)
	return marks
}

// ForgetWide forgets the tag and prefix generations up to a position. All entries,
// in memory and on disk, must have been marked with them. It raises the floor to a
// new position, so that a fetch that is under way counts as covered.
func (t *Table) ForgetWide(upTo registry.Position) { t.forgetWide(upTo) }

// ForgetWideUnmarked is like [Table.ForgetWide] for a caller that could not mark
// the entries on disk. All of those count as covered, see [Table.UnmarkedModeSince].
func (t *Table) ForgetWideUnmarked(upTo registry.Position) { t.diskFloor.Merge(t.forgetWide(upTo)) }

// forgetWide returns what it has raised the floor by.
func (t *Table) forgetWide(upTo registry.Position) registry.Generation {
	var forgotten registry.Generation
	for at, gen := range t.tags {
		if gen.Newest() <= upTo {
			delete(t.tags, at)
			forgotten.Merge(*gen)
		}
	}
	for at, gen := range t.prefixes {
		if gen.Newest() <= upTo {
			delete(t.prefixes, at)
			forgotten.Merge(*gen)
			t.unindexPrefix(at)
		}
	}
	raised := forgotten.Lifted(t.Next())
	t.floor.Merge(raised)
	return raised
}
