package cache

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Some answers are old when they come, and may be older than an invalidation.
// The fetch of such an answer began when the registry confirmed it, not when the
// source was asked. So the cache must know which invalidations came after a given
// time.

// A timeline has the invalidations of a registry in their order. The order lock
// protects it.
type timeline struct {
	stretches []stretch
	copy      ownCopy
	needed    bool   // after a restart, an answer may have to be judged by it
	changes   uint64 // rises with each change
}

// A stretch stands for one invalidation, or for several in a row.
type stretch struct {
	first       registry.Position // of the first of them
	began, last time.Duration     // cache times of the first and of the last of them
}

// An ownCopy is the newest state that a source's copy of the whole registry is
// known to have reached. When the source has read that copy from its disk, it has
// only the wall clock to tell how old it is. That may have been set meanwhile, so
// it does not decide what came first.
type ownCopy struct {
	stamp     int64 // when the source says that it asked, in Unix ms; 0: nothing is known
	confirmed time.Duration
	asOf      registry.Position
}

// maxStretches bounds a timeline. What is older becomes less exact, and counts
// as later than it was.
const maxStretches = 64

func (t *timeline) note(position registry.Position, now time.Duration) {
	n := len(t.stretches)
	if n > 0 && t.stretches[n-1].first == position { // another selector of the same invalidation
		return
	}
	if n >= maxStretches {
		t.join(now)
	}
	t.stretches = append(t.stretches, stretch{position, now, now})
	t.changes++
}

// join makes one of the two neighbours that are shortest for their age.
func (t *timeline) join(now time.Duration) {
	s, at, smallest := t.stretches, 0, math.Inf(1)
	for i := range len(s) - 1 {
		if share := float64(s[i+1].last-s[i].began) / float64(now-s[i+1].last+time.Millisecond); share < smallest {
			at, smallest = i, share
		}
	}
	s[at].last = s[at+1].last
	t.stretches = slices.Delete(s, at+1, at+2)
}

// asOf returns the position of what a registry said at a cache time, or newest
// if no invalidation came after that.
func (t *timeline) asOf(at time.Duration, newest registry.Position) registry.Position {
	for _, s := range t.stretches {
		if s.last >= at {
			return min(s.first-1, newest)
		}
	}
	return newest
}

// firstAfter returns the cache time of the first stretch after a position, or 0.
func (t *timeline) firstAfter(position registry.Position) time.Duration {
	for _, s := range t.stretches {
		if s.first > position {
			return s.began
		}
	}
	return 0
}

// newest returns the cache time of the newest invalidation, or 0.
func (t *timeline) newest() time.Duration {
	if len(t.stretches) == 0 {
		return 0
	}
	return t.stretches[len(t.stretches)-1].last
}

func (t *timeline) clone() timeline {
	n := *t
	n.stretches = slices.Clone(t.stretches)
	return n
}

// horizon returns the cache time before which no invalidation counts against an
// old answer. Only a cache in between has older answers served, and one that
// ignores every request for a newer answer would be refused for ever.
func (u *upstream) horizon(now time.Duration) time.Duration {
	return now - max(u.policy.StaleIfError, 24*time.Hour)
}

// placeLocked returns the position at which the registry confirmed a reply. Its
// source was asked at the given one.
func (c *core) placeLocked(u *upstream, r *reply, asked registry.Position) registry.Position {
	t, e := &u.invalidations, &r.evidence
	stamp := e.Asked.UnixMilli()
	// A lookup through a cache in between may have brought one name alone.
	oneName := e.Relayed && r.watch == nil
	whole := u.can.Replica && !e.Asked.IsZero() && !oneName
	newer := stamp != t.copy.stamp && (t.copy.stamp == 0 || r.confirmedAt() > t.copy.confirmed)
	if whole && !e.Stale && newer {
		t.copy = ownCopy{stamp, r.confirmedAt(), t.asOf(r.confirmedAt(), c.gens.Position())}
		t.changes++
	}
	if !r.aged() {
		return asked
	}
	t.needed = t.needed || e.Relayed || !u.can.Watch
	switch {
	case e.Relayed:
		return t.asOf(max(r.confirmedAt(), u.horizon(r.received)), asked)
	case !u.can.Replica || !e.Stale:
		return t.asOf(r.confirmedAt(), asked)
	case stamp < t.copy.stamp: // the copy is from disk, and has lost its newest part
		return 0
	case stamp == t.copy.stamp:
		r.age = max(r.age, r.asked-t.copy.confirmed)
	}
	return min(t.copy.asOf, asked)
}

// place is placeLocked for a caller without the order lock.
func (c *core) place(u *upstream, r *reply, asked registry.Position) registry.Position {
	if r.evidence == (registry.Evidence{}) {
		return asked
	}
	c.order.Lock()
	defer c.order.Unlock()
	return c.placeLocked(u, r, asked)
}

// asOfLocked returns the position with which a reply about a key is stored, and
// the strictest mode of the invalidations that came between the registry's
// confirmation and the question to the source. Without any, the reply is as good
// as one from the time of the question.
func (c *core) asOfLocked(u *upstream, key registry.Key, tags []string, r *reply, asked registry.Position) (registry.Position, registry.Mode) {
	if asOf := c.placeLocked(u, r, asked); asOf < asked {
		if mode := c.gens.WorstModeSince(key, tags, asOf); mode > registry.ModeNone {
			return asOf, mode
		}
	}
	return asked, registry.ModeNone
}

// changedBy returns a cache time by which a flight's key had changed, if that came after the
// newest invalidation, and otherwise 0. The timeline lacks the changes that this node has seen
// itself, but each has voided the flights before it. A polled source has them already.
func (c *core) changedBy(f *flight) time.Duration {
	if f.up.polled {
		return 0
	}
	c.order.Lock()
	defer c.order.Unlock()
	var newest registry.Position
	if s := f.up.invalidations.stretches; len(s) > 0 {
		newest = s[len(s)-1].first
	}
	if c.gens.ModeSince(f.key, nil, newest) == registry.ModeNone {
		return 0
	}
	return f.started
}

// An answer may be from before a restart although it comes after it: from a copy
// that a source keeps on disk, or from a cache in between. To judge it, the cache
// needs the invalidations of single names from that time, which the store has as
// marks, and the timeline. That is written soon after it changed. What it lacks
// counts as having come at the start.

// mostMarks is how many marks of one registry are read at the start.
const mostMarks = 16384

// timelineKey is the key under which the store keeps the timeline of a registry,
// among the identities.
func timelineKey(registryName string) string { return "/timeline/" + registryName }

// restoreTimelines gives the registries the invalidations from before the
// restart. It must follow the generations that the journal has.
func (d *disk) restoreTimelines() {
	for _, u := range d.ups.Load().all {
		if u.merges() {
			continue
		}
		text, _ := d.store.Identity(timelineKey(u.Name)) // without it, all counts as having come now
		m := d.moment()
		m.wall = min(m.wall, time.Now().UnixMilli()) // if the clocks differ, invalidations count as late as possible
		t, upTo := parseTimeline(text, m)
		d.restoreMarks(u)
		d.order.Lock()
		if upTo < d.gens.Position() {
			t.note(upTo+1, m.cache)
		}
		t.needed = t.needed || u.invalidations.needed
		u.invalidations = t
		d.order.Unlock()
	}
}

func (d *disk) restoreMarks(u *upstream) {
	if d.store.Directory() == 0 {
		return
	}
	read := 0
	err := d.store.Marks(u.Name, func(name string, mark registry.Generation) bool {
		d.order.Lock()
		defer d.order.Unlock()
		for m := registry.ModeSoft; m <= registry.ModeHard; m++ {
			if mark[m] > 0 {
				d.gens.RaiseKey(registry.Key{Registry: u.Name, Name: name}, m, mark[m])
			}
		}
		read++
		return read < mostMarks
	})
	if err != nil || read == mostMarks { // any name may have been invalidated
		d.order.Lock()
		d.gens.RaiseFloor(registry.ModeVerify)
		d.order.Unlock()
	}
}

// A keptTimeline is a timeline as it was last written to disk.
type keptTimeline struct {
	changes uint64
	skew    time.Duration // of the wall clock against the store's, in whole seconds
}

// keepTimeline writes the timeline of a registry if that is needed, and tells the
// store which marks are.
func (d *disk) keepTimeline(u *upstream, kept map[string]keptTimeline) error {
	m := d.moment()
	skew := time.Duration(time.Now().UnixMilli()-m.wall) * time.Millisecond
	m.wall += max(skew, 0).Milliseconds()
	d.order.Lock()
	t, upTo := u.invalidations.clone(), d.gens.Position()
	d.order.Unlock()
	if !t.needed && !u.can.Replica {
		return nil
	}
	above := t.asOf(u.horizon(m.cache), upTo)
	if u.can.Replica && t.copy.stamp != 0 {
		above = t.copy.asOf
	}
	d.store.KeepMarks(u.Name, above)
	now := keptTimeline{t.changes, skew.Round(time.Second)}
	if last, ok := kept[u.Name]; ok && last == now {
		return nil
	}
	if err := d.store.SetIdentity(timelineKey(u.Name), t.text(upTo, m)); err != nil {
		return err
	}
	kept[u.Name] = now
	return nil
}

// text returns the form on disk of a timeline that has all invalidations up to a
// position. Times are Unix ms, and those of invalidations are rounded up.
func (t *timeline) text(upTo registry.Position, m moment) string {
	b := fmt.Appendf(nil, "%d %d %d %d", upTo, t.copy.stamp, m.ms(t.copy.confirmed), t.copy.asOf)
	for _, s := range t.stretches {
		b = fmt.Appendf(b, "\n%d %d %d", s.first, m.ms(s.began), m.ms(s.last)+2)
	}
	return string(b)
}

// parseTimeline reads what text wrote. Of anything else, it returns an empty
// timeline.
func parseTimeline(text string, m moment) (t timeline, upTo registry.Position) {
	lines := strings.Split(text, "\n")
	var began, last int64
	if _, err := fmt.Sscanf(lines[0], "%d %d %d %d", &upTo, &t.copy.stamp, &last, &t.copy.asOf); err != nil {
		return timeline{}, 0
	}
	t.needed, t.copy.confirmed = true, m.at(last)
	for _, line := range lines[1:] {
		var first registry.Position
		if _, err := fmt.Sscanf(line, "%d %d %d", &first, &began, &last); err != nil || first == 0 {
			return timeline{}, 0
		}
		t.stretches = append(t.stretches, stretch{first, m.at(began), m.at(last)})
	}
	return t, upTo
}
