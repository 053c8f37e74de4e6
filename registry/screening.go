package registry

// A Screening says how much the filters of a registry may keep from a client. That
// decides what another server may answer in the node's place.
type Screening uint8

// Each screening includes those before it.
const (
	ScreensNothing Screening = iota
	ScreensLoosely           // a filter drops instances, but falls back on all of them
	ScreensInstances
	ScreensNames // a filter may deny
)

// ScreeningOf returns the screening of a registry or, for "", the strictest of all.
func ScreeningOf(filters []NamedFilter, registry string) (s Screening) {
	for i := range filters {
		switch f := &filters[i]; {
		case registry != "" && !MatchAny(f.Registries, registry):
		case !f.NeverDenies:
			return ScreensNames
		case f.NeverDrops:
		case f.FallsBack:
			s = max(s, ScreensLoosely)
		default:
			s = ScreensInstances
		}
	}
	return s
}
