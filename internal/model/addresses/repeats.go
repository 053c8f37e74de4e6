package addresses

import "github.com/edgecache/edgecache/registry"

// A place is where a client connects to.
type place struct {
	address string
	port    uint16
}

func placeOf(e registry.Endpoint) place {
	e = FromURL(e)
	return place{e.Address, e.Port}
}

// DropRepeats narrows a selection for a form of answer that has each address once. Of the instances
// at one address it keeps the first that takes traffic, or else the first. It allocates nothing
// once it has seen that a record has no such instances.
func DropRepeats(rec *registry.Record, sel *registry.Selection) {
	if sel.Len(rec) < 2 || !hasRepeats(rec) {
		return
	}
	sel.Expand(rec)
	kept, at := sel.Picks[:0], make(map[place]int, len(sel.Picks))
	for _, pick := range sel.Picks {
		in := &rec.Instances[pick]
		p := placeOf(Selected(in, sel.Port))
		if first, repeats := at[p]; !repeats {
			at[p], kept = len(kept), append(kept, pick)
		} else if takesTraffic(in) && !takesTraffic(&rec.Instances[kept[first]]) {
			kept[first] = pick
		}
	}
	sel.Picks = kept
}

func takesTraffic(in *registry.Instance) bool {
	return in.Weight > 0 && in.Health.Within(registry.HealthWarning)
}

// repeatsOwner keeps the result of hasRepeats with each record.
var repeatsOwner registry.Owner

// hasRepeats reports whether two instances have any endpoint in common.
func hasRepeats(rec *registry.Record) bool {
	if known, ok := rec.Derived(&repeatsOwner).(bool); ok {
		return known
	}
	owners, found := make(map[place]int, len(rec.Instances)), false
	for i := range rec.Instances {
		for _, e := range rec.Instances[i].Endpoints {
			p := placeOf(e)
			owner, taken := owners[p]
			owners[p], found = i, found || taken && owner != i
		}
	}
	rec.Derive(&repeatsOwner, found)
	return found
}
