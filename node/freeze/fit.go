package freeze

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// fit shortens a freeze so that no record outlasts the bound, and returns its records and a note about the others.
// One old copy of a service that nobody uses must not cost all others their freeze, so a record is left out if it would
// take more than half of the time. If nothing fits, fit changes nothing, and the freeze is refused.
func fit(r *registry.FreezeRequest, all []*registry.Entry, bound time.Duration) (entries []*registry.Entry, note string) {
	now := time.Now()
	left := func(confirmed time.Time) time.Duration { // less a second, for the rounding of ages
		return (bound - now.Sub(confirmed) - time.Second).Truncate(time.Second)
	}
	longest := min(r.For, left(cmp.Or(r.At, now)))
	lasts := longest
	entries = slices.DeleteFunc(slices.Clone(all), func(e *registry.Entry) bool {
		own := left(time.UnixMilli(e.Verified))
		if own < longest/2 && !r.At.IsZero() { // without a time, the old ones may be frozen now, and must stay so
			return true
		}
		lasts = min(lasts, own)
		return false
	})
	if len(entries) == 0 || lasts < time.Second {
		return all, ""
	}
	if r.For = lasts; len(entries) < len(all) {
		note = fmt.Sprintf("not frozen: %d of %d services, whose records would outlast stale_if_error; --force includes them", len(all)-len(entries), len(all))
	}
	return entries, note
}
