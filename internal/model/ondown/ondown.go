// Package ondown decides whether a lookup asks the next registry while one is down.
package ondown

import "github.com/edgecache/edgecache/registry"

// A Policy is a registry's option on_down. The zero value means Next.
type Policy string

const (
	// Auto ends the lookup if the registry is known to have the name. Another registry's
	// record of that name would be a different service, and not an older answer.
	Auto Policy = "auto"
	Next Policy = "next"
	Fail Policy = "fail"
)

// Ends reports whether a lookup ends at a registry that is down.
func (p Policy) Ends(down registry.Outcome) bool {
	return p == Fail || p == Auto && down.Listed
}
