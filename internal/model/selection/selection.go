// Package selection pairs selectors with the records that they cover, without comparing each with each.
//
// [Selectors] finds the selectors for a record, and [Records] the records for a selector. Both yield candidates:
// they ignore registries and the case of names, because only the cache knows merges and spellings. So the caller asks
// the cache about each candidate. Neither type is safe for concurrent use, and neither copies the strings that it keeps.
package selection

import (
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A term is what a selector demands of a record.
type term struct {
	kind kind
	text string
}

type kind uint8

const (
	byName kind = iota
	byTag
	byPrefix // a whole registry has the empty prefix
	byNothing
)

func termOf(s registry.Selector) term {
	switch {
	case s.ByKey():
		return nameTerm(s.Key.Name)
	case s.Tag != "":
		return term{byTag, s.Tag}
	case s.Prefix != "" || s.All || s.Key.Registry != "":
		// A prefix may end within a character, which has no lower case then.
		prefix, _, _ := strings.Cut(strings.ToLower(s.Prefix), "\uFFFD")
		return term{byPrefix, prefix}
	}
	return term{kind: byNothing}
}

func nameTerm(name string) term { return term{byName, strings.ToLower(name)} }
