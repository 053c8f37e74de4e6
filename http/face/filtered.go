package face

import "github.com/edgecache/edgecache/registry"

// A FilteredCall is a [Call] that lets filters judge a request which is no lookup.
type FilteredCall interface {
	// Screening says what filters may keep from the clients of a registry.
	Screening(in string) registry.Screening
	// Admit returns the error of a filter that denies a name, or that fails closed.
	// For a key without a name, only a filter counts that refuses the caller altogether.
	Admit(key registry.Key) error
}
