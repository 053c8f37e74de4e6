package link

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// A Peer is the other end of a connection. What a leaf says of itself proves nothing,
// but its length is bounded and it has no control characters.
type Peer struct {
	Name    string
	Version string
	Address string // as this end sees it
	Minor   int    // see [Minor]
	// Cluster and Chain are those of a parent. Chain has the names of its ancestors and
	// its own, the member first.
	Cluster string
	Chain   []string
}

// Rights say what a leaf may do. They never change: when the token's rights do, or
// those of a leaf above, the connection ends. Both ends know them.
type Rights struct {
	Token      string // its name
	Invalidate bool
	Write      bool
	Registries []string        // those that it may invalidate and write to; nil: all
	Reads      *registry.Reads // the token's rules; nil: everything
	// Above are the rules of the leaves between this one and the member. A parent need
	// not apply them, because it holds nothing else.
	Above []*registry.Reads
}

// Limited reports whether some names are hidden from the leaf.
func (r *Rights) Limited() bool { return r.Reads != nil || len(r.Above) > 0 }

// MayRead reports whether the leaf may read a name in a registry. For a registry of
// kind keys, see [Rights.All].
func (r *Rights) MayRead(reg, name string) bool {
	return r.All(func(may *registry.Reads) bool { return may.Allow(reg, name) })
}

// All reports whether the token's rules and all those above allow something.
func (r *Rights) All(allow func(*registry.Reads) bool) bool {
	return allow(r.Reads) && !slices.ContainsFunc(r.Above, func(may *registry.Reads) bool { return !allow(may) })
}

// Reaches reports whether the leaf's invalidations and writes may cover a registry.
// "" stands for all registries.
func (r *Rights) Reaches(reg string) bool {
	return len(r.Registries) == 0 || slices.Contains(r.Registries, reg)
}

// ReadRules returns a text that changes when the names that the leaf may read do.
// It is "" if the leaf may read everything.
func (r *Rights) ReadRules() string {
	if !r.Limited() {
		return ""
	}
	return fmt.Sprintf("%q", r.rules())
}

// rules returns the rules as text, those of the token first.
func (r *Rights) rules() []string {
	all := []string{r.Reads.String()}
	for _, may := range r.Above {
		all = append(all, may.String())
	}
	return all
}

// within returns the rights without what a leaf above lacks.
func (r Rights) within(above *Rights) Rights {
	r.Invalidate, r.Write = r.Invalidate && above.Invalidate, r.Write && above.Write
	r.Above = slices.Clone(above.Above)
	if above.Reads != nil {
		r.Above = append(r.Above, above.Reads)
	}
	if len(r.Registries) == 0 {
		r.Registries = above.Registries
	} else if r.Registries = slices.DeleteFunc(slices.Clone(r.Registries), func(reg string) bool { return !above.Reaches(reg) }); len(r.Registries) == 0 {
		r.Invalidate, r.Write = false, false
	}
	return r
}
