// Package coverage forecasts which of the last hour's reads would be answered if their source
// failed now, and says why the others would not. It has no clock, lock or I/O.
//
//	keys := Keys(reads)      unites equal reads, and finds those that no copy can answer
//	                         the cache then sets the Copy of each other key
//	Summarize(source, keys)  adds them up
package coverage

import (
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// A Key stands for the equal reads of one name.
type Key struct {
	Name   string        // in the cache; "": the list of names
	MaxAge time.Duration // below 0: any
	Copy

	reads, misses float64
	samples       int
	first, last   int  // the places of its reads among all of the source
	wasNew        bool // its first read found no copy
	wasAbsent     bool
	newest        traffic.Request // its last read
}

// A Copy is what an outage would find of a key.
type Copy struct {
	Cause Cause         // why the read would fail; "": it would be answered
	Left  time.Duration // for how long
	NoTTL bool          // the copy is never fresh
}

// Keys unites the equal reads of a source. A key that no copy can answer has its Cause already.
func Keys(reads []traffic.Read) (keys []*Key) {
	type identity struct {
		name, reason string
		maxAge       time.Duration
		kept, unmet  bool
	}
	known := map[identity]*Key{}
	inOrder := slices.SortedStableFunc(slices.Values(reads), func(a, b traffic.Read) int { return a.At.Compare(b.At) })
	for place, r := range inOrder {
		id := identity{name: r.Name, reason: r.Reason, maxAge: -1, kept: !r.KeptUntil.IsZero(), unmet: r.Unmet}
		if r.HasMaxAge {
			id.maxAge = r.MaxAge
		}
		k := known[id]
		if k == nil {
			k = &Key{Name: r.Name, MaxAge: id.maxAge, first: place, wasNew: r.Outcome == traffic.Miss}
			if !id.kept && !mayHaveCopy(&r.Request) {
				k.Cause = Cause(r.Reason)
			}
			known[id], keys = k, append(keys, k)
		}
		k.last, k.newest = place, r.Request
		if r.Outcome != traffic.Error {
			k.wasAbsent = r.Outcome == traffic.Negative
		}
		k.samples++
		k.reads += float64(r.Weight)
		if isMiss(r.Outcome) {
			k.misses += float64(r.Weight)
		}
	}
	markUnrepeated(keys)
	return keys
}

// mayHaveCopy reports whether a copy could answer a request although it has passed, as one for a
// range does while the whole body is fetched.
func mayHaveCopy(r *traffic.Request) bool {
	named := r.URL && strings.Contains(r.Name, "#")
	fitsNoCopy := r.Unmet || r.Reason == string(mirror.ReasonVary) || r.Reason == traffic.ReasonName
	return named && !fitsNoCopy
}

func isMiss(o traffic.Outcome) bool {
	return o != traffic.Hit && o != traffic.Stale && o != traffic.Negative
}

// Thin returns at most n of the keys, for a check that is too costly for all. These take over the
// reads of the others. The sample is systematic, so a key with an nth of the reads is always in it.
func Thin(keys []*Key, n int) (kept []*Key) {
	if len(keys) <= n {
		return keys
	}
	var total float64
	for _, k := range keys {
		total += k.reads
	}
	step := total / float64(n)
	ahead := step / 2
	for _, k := range keys {
		var reads float64
		for ahead -= k.reads; ahead < 0; ahead += step {
			reads += step
		}
		if reads > 0 {
			kept = append(kept, k)
		}
		k.misses, k.reads = k.misses*reads/k.reads, reads
	}
	return kept
}

// WasAbsent reports whether the last answer has said that the name does not exist.
func (k *Key) WasAbsent() bool { return k.wasAbsent }

// KeptUntil returns until when a proxy has a copy of its own, or the zero time.
func (k *Key) KeptUntil() time.Time { return k.newest.KeptUntil }

// HasFailed reports whether the last read has got an error.
func (k *Key) HasFailed() bool { return k.newest.Outcome == traffic.Error }
