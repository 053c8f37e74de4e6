package node

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A neededFilter is a filter that may hide something.
type neededFilter struct {
	neededPlugin
	May        []guest.May `json:",omitempty"` // deny and rewrite, which reach answers without instances too
	Parameters []string    `json:",omitempty"` // that it reads; a request with one must not count as malformed
}

// neededFilters has the filters that each registry needs.
type neededFilters map[string][]neededFilter

// filterNeeds is what a node remembers about needed filters, besides its inherited configuration.
type filterNeeds struct {
	waived atomic.Pointer[[]string] // leaves.optional_filters
	last   atomic.Pointer[refusals] // each lookup asks for the filters, and a hit must not allocate
}

// refusals is the result of [Node.withLacked], and what it follows from.
type refusals struct {
	inherited *inheritedConfig
	own, all  []registry.NamedFilter
}

// filters returns the filters for all protocols.
func (n *Node) filters() []registry.NamedFilter { return n.withLacked(n.ownFilters()) }

// mayHide reports whether a client could get more without a filter than with it.
func mayHide(f *registry.NamedFilter) bool {
	return !f.NeverDenies || f.Rewriter != nil || !f.NeverDrops && !f.OnlyPrefers
}

func neededFilterOf(f *registry.NamedFilter) neededFilter {
	needed := neededFilter{neededPlugin: neededPlugin{Name: f.Name, Services: orAll(f.Services)}, Parameters: f.Parameters}
	if !f.NeverDenies {
		needed.May = append(needed.May, guest.MayDeny)
	}
	if f.Rewriter != nil {
		needed.May = append(needed.May, guest.MayRewrite)
	}
	return needed
}

// filtersForLeaf returns what a leaf with these registries and rules needs: the filters that this
// node needs itself, and its own. The result is not nil.
func (n *Node) filtersForLeaf(inherited neededFilters, registries []cache.Inherited, reads *registry.Reads) neededFilters {
	all, own, waived := neededFilters{}, n.plugins.Filters(), *n.needs.waived.Load()
	for _, in := range registries {
		list := slices.Clone(inherited[in.Name])
		for i := range own {
			if f := &own[i]; mayHide(f) && registry.MatchAny(f.Registries, in.Name) {
				list = append(list, neededFilterOf(f))
			}
		}
		for _, f := range list {
			f.Services = n.cache.PatternsForLeaf(reads, in.Name, f.Services)
			isWaived := len(waived) > 0 && registry.MatchAny(waived, f.Name)
			if len(f.Services) > 0 && !isWaived {
				all[in.Name] = append(all[in.Name], f)
			}
		}
	}
	return all
}

// withFormerNeeds adds the needs that a leaf has to an inherited configuration that says nothing of
// filters. Such a parent is of 0.9 and hides no less, so a failover to it must not open the leaf.
func withFormerNeeds(text []byte, former *inheritedConfig) []byte {
	var fields map[string]json.RawMessage
	if former == nil || len(former.Filters) == 0 || json.Unmarshal(text, &fields) != nil || len(fields) == 0 || fields["Filters"] != nil {
		return text
	}
	fields["Filters"], _ = json.Marshal(former.Filters) // strings cannot fail
	text, _ = json.Marshal(fields)
	return text
}

// lackedBy returns a filter that refuses for each needed one that a list lacks. It covers the
// registries in which the need is not met.
func (all neededFilters) lackedBy(own []registry.NamedFilter) (lacked []registry.NamedFilter) {
	for _, in := range slices.Sorted(maps.Keys(all)) {
		for _, needed := range all[in] {
			meets := func(f registry.NamedFilter) bool {
				return f.Name == needed.Name && mayHide(&f) && needed.isMetBy(f.Registries, f.Services, in)
			}
			if slices.ContainsFunc(own, meets) {
				continue
			}
			i := slices.IndexFunc(lacked, func(f registry.NamedFilter) bool {
				return f.Name == needed.Name && slices.Equal(f.Services, needed.Services)
			})
			if i < 0 {
				i = len(lacked)
				lacked = append(lacked, needed.refusing())
			}
			if !slices.Contains(lacked[i].Registries, in) {
				lacked[i].Registries = append(lacked[i].Registries, in)
			}
		}
	}
	return lacked
}

// refusing returns a filter that refuses whatever the needed one could change.
func (f *neededFilter) refusing() registry.NamedFilter {
	covers := registry.NamedFilter{Name: f.Name, Services: f.Services, Parameters: f.Parameters, NeverFinal: true}
	return withinGrant(refusing(covers, "this leaf lacks that filter of its parent; `edgecache status` says more"), f.May)
}

// withLacked puts the filters of [neededFilters.lackedBy] before the node's own, whose verdicts may be final.
func (n *Node) withLacked(own []registry.NamedFilter) []registry.NamedFilter {
	h := n.inherited.Load()
	if h == nil || len(h.Filters) == 0 {
		return own
	}
	r := n.needs.last.Load()
	if r == nil || r.inherited != h || len(r.own) != len(own) || len(own) > 0 && &r.own[0] != &own[0] { // nobody changes a list of filters
		r = &refusals{inherited: h, own: own, all: append(h.Filters.lackedBy(own), own...)}
		n.needs.last.Store(r)
	}
	return r.all
}

// filterFaults say which filters this leaf lacks.
func (n *Node) filterFaults() (faults []fault.Fault) {
	own := n.ownFilters()
	all := n.withLacked(own)
	for _, f := range all[:len(all)-len(own)] {
		needed := neededPlugin{Name: f.Name, Services: f.Services}
		faults = append(faults, fault.WithRemedy(fault.FilterMissing, f.Name,
			fmt.Sprintf("filter %s: it may hide something on the parent, and this leaf lacks it, or has it for fewer names or only as a preference, so the leaf refuses the names that it covers", f.Name),
			fmt.Sprintf("give `filters` an entry %s like the parent's, and reload; or add the name to `leaves.optional_filters` on the parents", needed.entry(f.Registries...))))
	}
	return faults
}
