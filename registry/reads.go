package registry

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Reads say which names a caller may read. What it may not read does not exist for
// it. The nil pointer allows everything.
type Reads struct {
	rules []readRule
	text  string
}

// A readRule allows the names in the registries that fit its patterns.
type readRule struct{ registry, names string }

// ParseReads reads rules, each of which is a registry, or a registry and a name
// with a slash between them. In both, * stands for any characters. Without a rule,
// it returns nil.
func ParseReads(rules []string) (*Reads, error) {
	if len(rules) == 0 {
		return nil, nil //nolint:nilnil // see Reads
	}
	r := &Reads{text: strings.Join(rules, "\n")}
	for _, rule := range rules {
		in, names, limited := strings.Cut(rule, "/")
		if !limited {
			names = "*"
		}
		if err := CheckLabel(strings.ReplaceAll(in, "*", "x")); err != nil {
			return nil, fmt.Errorf("%q: a registry expected, or a registry and names like consul/team-a/*", rule)
		}
		if err := CheckName(names); err != nil {
			return nil, fmt.Errorf("%q: %w", rule, err)
		}
		r.rules = append(r.rules, readRule{in, names})
	}
	return r, nil
}

// String returns the rules, one on each line.
func (r *Reads) String() string {
	if r == nil {
		return ""
	}
	return r.text
}

// Allow reports whether the caller may read a name in a registry.
func (r *Reads) Allow(registry, name string) bool { return r == nil || r.allow(registry, name) }

func (r *Reads) allow(registry, name string) bool {
	for i := range r.rules {
		if Match(r.rules[i].registry, registry) && Match(r.rules[i].names, name) {
			return true
		}
	}
	return false
}

// AllowKey reports whether the caller may read a name in a registry whose kind is
// [Kind.Closed]. Only rules that spell out the registry's name count, because a rule
// like */web* was written for services.
func (r *Reads) AllowKey(registry, key string) bool {
	return r == nil || slices.ContainsFunc(r.rules, func(rule readRule) bool { return rule.registry == registry && Match(rule.names, key) })
}

// allowPath is AllowKey for a path of a mirror.
func (r *Reads) allowPath(mirror, path string) bool {
	return r == nil || slices.ContainsFunc(r.rules, func(rule readRule) bool { return rule.registry == mirror && MatchPath(rule.names, path) })
}

// AllowIn is [Reads.AllowKey] for a closed kind, and [Reads.Allow] for all others. The name of
// a response is a path, see [MatchPath].
func (r *Reads) AllowIn(kind Kind, registry, name string) bool {
	if kind == KindResponse {
		return r.allowPath(registry, name)
	}
	if kind.Closed() {
		return r.AllowKey(registry, name)
	}
	return r.Allow(registry, name)
}

// AllowEntry is [Reads.AllowIn] for the name of an entry. That of a response has more than its path.
func (r *Reads) AllowEntry(kind Kind, registry, name string) bool {
	if r != nil && kind == KindResponse {
		name, _ = PathOfName(name)
	}
	return r.AllowIn(kind, registry, name)
}

// PathOfName returns the path in the name of a response as rules see it. Of a prefix of names,
// whole says whether the path ends within it.
func PathOfName(name string) (path string, whole bool) {
	if end := strings.IndexAny(name, "?#"); end >= 0 {
		name, whole = name[:end], true
	}
	if decoded, err := url.PathUnescape(name); err == nil {
		name = decoded
	}
	return name, whole
}

// ReachIn is [Reads.ReachKeys] for a closed kind, and [Reads.Reach] for all others.
func (r *Reads) ReachIn(kind Kind, registry string) bool {
	if kind.Closed() {
		return r.ReachKeys(registry)
	}
	return r.Reach(registry)
}

// AllowKeysBelow reports whether [Reads.AllowKey] allows every key with a prefix.
func (r *Reads) AllowKeysBelow(registry, prefix string) bool {
	return r == nil || slices.ContainsFunc(r.rules, func(rule readRule) bool {
		return rule.registry == registry && strings.HasSuffix(rule.names, "*") && Match(rule.names, prefix)
	})
}

// Patterns returns the patterns of the names that the caller may read in a registry.
func (r *Reads) Patterns(registry string) (patterns []string) {
	if r == nil {
		return []string{"*"}
	}
	for _, rule := range r.rules {
		if Match(rule.registry, registry) {
			patterns = append(patterns, rule.names)
		}
	}
	return patterns
}

// ReachKeys reports whether [Reads.AllowKey] may allow any key of a registry.
func (r *Reads) ReachKeys(registry string) bool {
	return r == nil || slices.ContainsFunc(r.rules, func(rule readRule) bool { return rule.registry == registry })
}

// Reach reports whether the caller may read any name in a registry.
func (r *Reads) Reach(registry string) bool {
	if r == nil {
		return true
	}
	for i := range r.rules {
		if Match(r.rules[i].registry, registry) {
			return true
		}
	}
	return false
}

// Overlap reports whether the caller may read any name in a registry that begins
// with prefix.
func (r *Reads) Overlap(registry, prefix string) bool {
	if r == nil {
		return true
	}
	for i := range r.rules {
		fixed, _, _ := strings.Cut(r.rules[i].names, "*")
		fixed, _, _ = strings.Cut(fixed, "?")
		if Match(r.rules[i].registry, registry) && (strings.HasPrefix(fixed, prefix) || strings.HasPrefix(prefix, fixed)) {
			return true
		}
	}
	return false
}
