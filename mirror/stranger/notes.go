package stranger

import (
	"cmp"
	"time"
)

// A note is what is known of one URL. To lose it costs at most a further visit.
type note struct {
	restsUntil, doubtedUntil      time.Time
	fetchedAt                     time.Time // when the last visit that has brought a copy began
	queued                        uint64    // the [View.gist] of the last view in the queue; 0: there is none
	unproven                      uint64    // that of the last one whose URL was not published
	unprovenUntil                 time.Time
	check                         *check
	lack                          string
	changes, differences, rumours backoff
	failures                      uint8
	public                        bool // a visitor without cookies had got it when the stranger was refused
}

// ignores reports whether a view tells nothing new of its URL, or comes while that rests.
func (n *note) ignores(v *View, now time.Time) bool {
	switch gist := v.gist(); {
	case gist == n.queued, v.overdue && n.fetchedAt.After(v.noted):
		return true
	case v.isSuspect():
		return false
	case v.Copy == Current, gist == n.unproven && now.Before(n.unprovenUntil) && v.retries == 0:
		return true
	}
	return n.rests(v, now)
}

// rests reports whether a view comes too soon after a visit that has brought no copy.
func (n *note) rests(v *View, now time.Time) bool {
	nowPublic := !v.Got.Cookie && !n.public && n.lack == LackRefused // it was refused while only users got it
	return now.Before(n.restsUntil) && !nowPublic && !v.isSuspect()
}

// promptVisits is how many suspicions cause a visit without any pause. Each kind of visitor
// may seem to bring one, see [mirror.MarkSizes], and those must not hide a deletion.
const promptVisits = 4

// A backoff spaces the visits to a page that seems to change all the time.
type backoff struct {
	last    time.Time
	count   int
	awaited *View // the last one that waits for the end of the pause; nil: none
}

// backoffOf keeps the kinds of suspicion apart, so that neither a token in a form nor one user's refusal delays a larger change.
func (n *note) backoffOf(v *View) *backoff {
	switch {
	case v.Rumour != Viewed:
		return &n.rumours
	case v.Changed:
		return &n.changes
	}
	return &n.differences
}

// next returns when the pause ends.
func (b *backoff) next() time.Time {
	if b.count < promptVisits {
		return time.Time{}
	}
	return b.last.Add(min(time.Second<<(2*min(b.count-promptVisits, 5)), restAfterRefusal))
}

func (b *backoff) take(now time.Time) {
	if now.Sub(b.last) > longestPause {
		b.count = 0
	}
	b.last, b.count = now, b.count+1
}

// These bound each of the two generations of notes, which then take about 4 MiB together.
const maxNotes, maxSources = 8 << 10, 64 << 10

// notes have the URLs that were seen lately.
type notes[T any] struct{ young, old map[uint64]*T }

func (ns *notes[T]) peek(url uint64) (none T) {
	if n := cmp.Or(ns.young[url], ns.old[url]); n != nil {
		return *n
	}
	return none
}

// of returns the note to change, and makes one if need be.
func (ns *notes[T]) of(url uint64) *T {
	if n := ns.young[url]; n != nil {
		return n
	}
	n := ns.peek(url)
	ns.put(url, &n, maxNotes)
	return &n
}

func (ns *notes[T]) put(url uint64, n *T, most int) {
	if ns.young == nil || len(ns.young) == most {
		ns.young, ns.old = map[uint64]*T{}, ns.young
	}
	ns.young[url] = n
}
