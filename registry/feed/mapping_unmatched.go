package feed

import (
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// mappingPatterns note which places and words of a mapping the messages have had.
type mappingPatterns struct {
	places     unmatched.Patterns[*Message]
	words      unmatched.Patterns[string]
	hadMessage atomic.Bool
}

func (ps *mappingPatterns) addPlace(field, text string, p place) {
	has := func(msg *Message) bool {
		_, err := p.bytes(msg)
		return err == nil
	}
	switch {
	case field != "key":
	case text == "key": // the default
		return
	default: // only the place of a key may lead through lists
		has = func(msg *Message) bool { return p.each(msg, func(string) error { return nil }) == nil }
	}
	ps.places.Add(field, text, has)
}

func (ps *mappingPatterns) addWord(word string) {
	if word != "*" {
		ps.words.Add("actions", word, func(said string) bool { return said == word })
	}
}

func (ps *mappingPatterns) try(msg *Message) {
	if !ps.hadMessage.Load() {
		ps.hadMessage.Store(true)
	}
	ps.places.Try(msg)
}

// HadMessage reports whether the mapper has got any message.
func (m *Mapper) HadMessage() bool { return m.patterns.hadMessage.Load() }

// Unmatched returns the values of the mapping that no message has matched.
func (m *Mapper) Unmatched() (list []registry.Unmatched) {
	if m.match != nil && !m.matched.Load() {
		list = append(list, registry.Unmatched{Key: "match", Value: m.match.before + keyVariable + m.match.after})
	}
	return slices.Concat(list, m.patterns.places.Unmatched(), m.patterns.words.Unmatched())
}
