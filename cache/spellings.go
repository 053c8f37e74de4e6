package cache

import (
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// spellings relate the entries of registries whose names ignore case. Each spelling
// that somebody asks for has an entry of its own, and a change concerns all of them.
// The order lock protects the table.
type spellings struct {
	capitals map[registry.Key]map[string]struct{} // names with capitals, by their key in lower case
	added    int                                  // since the last sweep
	kept     int                                  // by the last sweep
}

// leastSweep is how many names are added at least between two sweeps.
const leastSweep = 1024

// noteSpellingLocked notes an entry that is about to get into memory, in place of held.
func (c *core) noteSpellingLocked(held, e *entry) {
	key := e.key
	u := c.ups.Load().byName[key.Registry]
	if u != nil && u.mirror != nil {
		u.mirror.noteCredentialLocked(key, e.rec, e.mode())
		u.mirror.noteTraceLocked(u, e)
	}
	if held != nil {
		return
	}
	if u != nil && u.mirror != nil {
		u.mirror.shown.note(key.Name)
	}
	if u == nil || !u.can.FoldCase {
		return
	}
	s, lower := &c.spellings, registry.Key{Registry: key.Registry, Name: strings.ToLower(key.Name)}
	if lower == key {
		return
	}
	if s.added++; s.added > max(s.kept, leastSweep) {
		c.sweepSpellingsLocked()
	}
	if s.capitals == nil {
		s.capitals = map[registry.Key]map[string]struct{}{}
	}
	if s.capitals[lower] == nil {
		s.capitals[lower] = map[string]struct{}{}
	}
	s.capitals[lower][key.Name] = struct{}{}
}

// sweepSpellingsLocked forgets the names that memory no longer has.
func (c *core) sweepSpellingsLocked() {
	s := &c.spellings
	s.added, s.kept = 0, 0
	for lower, names := range s.capitals {
		for name := range names {
			if c.mem.peek(registry.Key{Registry: lower.Registry, Name: name}) == nil {
				delete(names, name)
			}
		}
		if s.kept += len(names); len(names) == 0 {
			delete(s.capitals, lower)
		}
	}
}

// otherSpellingsLocked returns those of a name that are held or being fetched.
func (c *core) otherSpellingsLocked(u *upstream, name string) []string {
	lower := registry.Key{Registry: u.Name, Name: strings.ToLower(name)}
	var others []string
	if c.mem.peek(lower) != nil {
		others = append(others, lower.Name)
	}
	for other := range c.spellings.capitals[lower] {
		others = append(others, other)
	}
	for key := range c.flights {
		if key.Registry == u.Name && strings.EqualFold(key.Name, name) {
			others = append(others, key.Name)
		}
	}
	slices.Sort(others)
	return slices.DeleteFunc(slices.Compact(others), func(other string) bool { return other == name })
}

// raiseSpellingsLocked invalidates the other spellings of a name.
//
// A leaf may have the response of a name under that of another browser, which no member knows. So it
// erases the whole URL, and gets back from its parent what the members have kept.
func (f *fence) raiseSpellingsLocked(us *upstreams, s registry.Selector, m registry.Mode, a *registry.Applied) {
	for _, u := range us.all {
		if !s.ByKey() || !us.selects(s, u) {
			continue
		}
		if u.heir != nil && u.Kind == registry.KindResponse && m == registry.ModeHard && mirror.MayBeRenamed(s.Key.Name) {
			url, _, _ := strings.Cut(s.Key.Name, "#")
			f.raiseWideLocked(us, registry.Selector{Key: registry.Key{Registry: u.Name}, Prefix: url + "#"}, m, a)
		}
		if !u.can.FoldCase {
			continue
		}
		for _, name := range f.otherSpellingsLocked(u, s.Key.Name) {
			f.raiseKeyLocked(us, registry.Selector{Key: registry.Key{Registry: u.Name, Name: name}}, m, a)
		}
	}
}

// appendNormal appends the form that all equal spellings of a key's name have in common.
func (us *upstreams) appendNormal(dst []byte, key registry.Key) []byte {
	switch u := us.byName[key.Registry]; {
	case u != nil && u.can.FoldCase:
		return append(dst, strings.ToLower(key.Name)...)
	case u != nil && u.can.Exact:
		return mirror.AppendNormal(dst, key.Name)
	}
	return append(dst, key.Name...)
}

// spellAlike returns a prefix and the name of a key in spellings that can be compared.
func (us *upstreams) spellAlike(prefix string, key registry.Key) (string, string) {
	switch u := us.byName[key.Registry]; {
	case u == nil || prefix == "":
	case u.can.FoldCase:
		return strings.ToLower(prefix), strings.ToLower(key.Name)
	case u.can.Exact:
		if mirror.MayBeHashedURL(prefix) && !strings.HasPrefix(key.Name, prefix) {
			return prefix, string(mirror.AppendHashedURL(nil, mirror.AppendNormal(nil, key.Name)))
		}
		if mirror.IsAbbreviated(key.Name) && !strings.HasPrefix(mirror.Normal(key.Name), mirror.Normal(prefix)) {
			prefix = mirror.OtherPrefix(prefix)
		}
		if !strings.HasPrefix(key.Name, prefix) {
			return mirror.Normal(prefix), mirror.Normal(key.Name)
		}
	}
	return prefix, key.Name
}

// raiseRespelledLocked raises a prefix again if a registry spells names otherwise: in lower case, or as a
// mirror does. Each node derives these prefixes itself, so an invalidation travels and is stored without them.
func (f *fence) raiseRespelledLocked(u *upstream, s registry.Selector, m registry.Mode, a *registry.Applied) {
	var others []string
	switch {
	case u.can.FoldCase:
		others = []string{strings.ToLower(s.Prefix)}
	case u.can.Exact && !mirror.MayBeHashedURL(s.Prefix):
		abbreviated := mirror.OtherPrefix(s.Prefix)
		others = []string{abbreviated, mirror.Normal(s.Prefix), mirror.Normal(abbreviated)}
	}
	for i, other := range others {
		if other != s.Prefix && !slices.Contains(others[:i], other) {
			respelled := s
			respelled.Key.Registry, respelled.Prefix = u.Name, other
			a.Wide = append(a.Wide, respelled)
			f.gens.RaiseWide(respelled, m, a.PositionTaken())
		}
	}
}

// coversSpelling reports whether a name or a prefix covers a name in a registry that ignores case.
func (us *upstreams) coversSpelling(s registry.Selector, name string) bool {
	return slices.ContainsFunc(us.all, func(u *upstream) bool {
		return u.can.FoldCase && us.selects(s, u) &&
			(strings.EqualFold(s.Key.Name, name) || s.Prefix != "" && us.covers(s, registry.Key{Registry: u.Name, Name: name}, nil))
	})
}

// noticeSpellings tells the caches of clients, which compare names exactly, of the held
// names that a selector covers only because their registry ignores case.
func (f *fence) noticeSpellings(us *upstreams, s registry.Selector, m registry.Mode) {
	for _, u := range us.all {
		if !u.can.FoldCase || !us.selects(s, u) || !f.notices.followed() {
			continue
		}
		var others []string
		if s.ByKey() {
			f.order.Lock()
			others = f.otherSpellingsLocked(u, s.Key.Name)
			f.order.Unlock()
		} else if s.Prefix != "" {
			for e := range f.mem.covered(us, s) {
				if e.key.Registry == u.Name && !strings.HasPrefix(e.key.Name, s.Prefix) {
					others = append(others, e.key.Name)
				}
			}
		}
		for _, name := range others {
			f.notices.add(registry.Notice{Selector: registry.Selector{Key: registry.Key{Registry: u.Name, Name: name}}, Mode: m})
		}
	}
}

// recheckSpellings does for other spellings what listChanged does for the names as
// the registry lists them. It covers those that clients follow, too, because a name
// that the list lacked has no entry.
func (ls *lists) recheckSpellings(u *upstream, old, n *nameSnapshot) {
	var others []string
	for _, name := range slices.Concat(old.names, n.names) {
		if old.has(name) != n.has(name) {
			ls.order.Lock()
			others = append(others, ls.otherSpellingsLocked(u, name)...)
			ls.order.Unlock()
		}
	}
	for _, name := range ls.subs.Names() {
		_, was := slices.BinarySearch(old.names, name)
		_, is := slices.BinarySearch(n.names, name)
		if !was && !is && old.has(name) != n.has(name) {
			others = append(others, name)
		}
	}
	slices.Sort(others)
	for _, name := range slices.Compact(others) {
		ls.recheckName(u, name, !n.has(name))
	}
}

// Respelled reports whether a key is only another spelling of a name that its
// registry lists. Such a key is no service of its own.
func (c *Cache) Respelled(key registry.Key) bool {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return false
	}
	parts, listed := u.parts, false
	if !u.merges() {
		parts = []*upstream{u}
	}
	for _, part := range parts {
		list := part.list.newest.Load()
		if list == nil {
			return false
		}
		if _, exactly := slices.BinarySearch(list.names, key.Name); exactly {
			return false
		}
		listed = listed || list.has(key.Name)
	}
	return listed
}

// oneSpellingEach sorts names from memory. If the registry ignores case, it leaves one spelling of
// each: that of the list, if there is one.
func (u *upstream) oneSpellingEach(names []string) []string {
	slices.Sort(names)
	if !u.can.FoldCase {
		return names
	}
	chosen := map[string]string{}
	for _, name := range slices.Backward(names) {
		chosen[strings.ToLower(name)] = name
	}
	if list := u.list.newest.Load(); list != nil {
		for _, name := range list.names {
			if lower := strings.ToLower(name); chosen[lower] != "" {
				chosen[lower] = name
			}
		}
	}
	return slices.Sorted(maps.Values(chosen))
}
