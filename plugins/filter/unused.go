package filter

import (
	"runtime"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// A sighting says since when the word of a place has had a value. A call is too short
// to note its own time.
type sighting struct {
	word  uint64
	since time.Time
}

// closeUnused closes the instances that have had no call for long, except one for each
// processor. Only one goroutine may call it.
func (g *generation) closeUnused(now time.Time) {
	if g.sightings == nil {
		g.sightings = make([]sighting, len(g.pool.places))
	}
	for at := len(g.sightings) - 1; at >= 0; at-- {
		seen, word := &g.sightings[at], g.pool.places[at].word.Load()
		if word != seen.word {
			*seen = sighting{word, now}
		}
		if now.Sub(seen.since) < guest.UnusedFor || g.pool.count() <= runtime.GOMAXPROCS(0) {
			continue
		}
		if i := g.pool.takeFrom(at); i != nil {
			g.drop(i)
		}
	}
}
