package adapter

import (
	"cmp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Many guests take their lists from a hash map, whose order differs from call to call.
// That must not make a record look changed.

// sortSets sorts the lists of a record whose order has no meaning. A service states its
// preferences with priorities, while the first instance of an agent or an MCP server is
// the one that it prefers.
func sortSets(rec *registry.Record, kind registry.Kind) {
	isService := cmp.Or(kind, registry.KindService) == registry.KindService
	if isService {
		slices.SortFunc(rec.Instances, func(a, b registry.Instance) int { return cmp.Compare(a.ID, b.ID) })
	}
	slices.Sort(rec.Tags)
	for i := range rec.Instances {
		in := &rec.Instances[i]
		if slices.Sort(in.Tags); isService && len(in.Endpoints) > 2 { // the first one is the main one
			slices.SortStableFunc(in.Endpoints[1:], func(a, b registry.Endpoint) int { return cmp.Compare(a.Name, b.Name) })
		}
	}
	for i := range rec.Versions {
		slices.Sort(rec.Versions[i].Labels)
	}
}

// A release tells one version of a record from the others.
type release struct {
	version string
	updated int64
}

// releasesOf returns the versions of a record in their order. rec may be nil.
func releasesOf(rec *registry.Record) []release {
	if rec == nil || len(rec.Versions) < 2 {
		return nil
	}
	list := make([]release, len(rec.Versions))
	for i, v := range rec.Versions {
		list[i] = release{strings.Clone(v.Version), v.Updated} // a copy, which does not keep the record's text alive
	}
	return list
}

// keepOrder puts versions in the order that they had before, if they are the same ones.
// They cannot be sorted, because only the guest knows which is the newest.
func keepOrder(versions []registry.Version, before []release) {
	if len(versions) != len(before) {
		return
	}
	places := make(map[release]int, len(before))
	for at, r := range before {
		places[r] = at
	}
	ordered := make([]registry.Version, len(versions))
	for _, v := range versions {
		r := release{v.Version, v.Updated}
		at, known := places[r]
		if !known {
			return
		}
		ordered[at] = v
		delete(places, r)
	}
	copy(versions, ordered)
}
