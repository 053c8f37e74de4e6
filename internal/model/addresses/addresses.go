// Package addresses has the mark with which an adapter says what the instances of a
// record stand for. The mark is metadata, so it reaches the disk and other nodes.
// It also has the rules by which all protocols read the addresses of an instance: with only a URL,
// without a port, in two families, or repeated.
package addresses

import (
	"maps"

	"github.com/edgecache/edgecache/registry"
)

// A Mark is a value of the metadata key "addresses".
type Mark string

const key = "addresses"

const (
	// Registered marks replicas that have registered themselves. A client may call
	// any of them that speaks its protocol.
	Registered Mark = "registered"
	// Fallback marks what a registry gives while no address is registered.
	Fallback Mark = "fallback"
)

// Set marks a record that is not sealed.
func (m Mark) Set(rec *registry.Record) {
	all := maps.Collect(rec.Metadata.All())
	all[key] = string(m)
	rec.Metadata = registry.MetadataOf(all)
}

// Of returns the mark of a record, or "".
func Of(rec *registry.Record) Mark {
	value, _ := rec.Metadata.Get(key)
	return Mark(value)
}

// Vanished reports whether rec lacks the addresses of the record before it, which
// may be nil: rec has no instances, or a fallback has taken their place. A registry
// that has just restarted gives such answers.
func Vanished(before, rec *registry.Record) bool {
	if len(rec.Instances) == 0 {
		return true
	}
	if before == nil || Of(rec) != Fallback || Of(before) == Fallback {
		return false
	}
	for i := range before.Instances {
		if i == len(rec.Instances) || rec.Instances[i].Main().URL != before.Instances[i].Main().URL {
			return true
		}
	}
	return false
}
