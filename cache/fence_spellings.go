package cache

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// If a registry ignores case, an invalidation of one spelling of a name covers the others too.

// raiseSpellingsLocked invalidates the other spellings of a name.
//
// A leaf may have the response of a name under that of another browser, which no member knows. So it
// erases the whole URL, and gets back from its parent what the members have kept.
func (f *fence) raiseSpellingsLocked(us *upstreams, s registry.Selector, m registry.Mode, a *registry.Applied) {
	for _, u := range us.all {
		if !s.ByKey() || !us.selects(s, u) {
			continue
		}
		if u.parentSource != nil && u.Kind == registry.KindResponse && m == registry.ModeHard && mirror.MayBeRenamed(s.Key.Name) {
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
