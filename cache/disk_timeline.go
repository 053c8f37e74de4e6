package cache

import (
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// An answer may be from before a restart although it comes after it: from a copy
// that a source keeps on disk, or from a cache in between. To judge it, the cache
// needs the invalidations of single names from that time, which the store has as
// marks, and the timeline. That is written soon after it changed. What it lacks
// counts as having come at the start.

// A markKeeper is a Store that has the marks of keys also without their entries.
type markKeeper interface {
	// Marks calls yield for the marks of a registry, until it returns false.
	Marks(registryName string, yield func(name string, mark registry.Generation) bool) error
	// KeepMarks keeps a registry's marks above a position, although they cover
	// no entry.
	KeepMarks(registryName string, above registry.Position)
}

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
	keeper, ok := d.store.(markKeeper)
	if !ok || d.store.Directory() == 0 {
		return
	}
	read := 0
	err := keeper.Marks(u.Name, func(name string, mark registry.Generation) bool {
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
	if keeper, ok := d.store.(markKeeper); ok {
		above := t.asOf(u.horizon(m.cache), upTo)
		if u.can.Replica && t.copy.stamp != 0 {
			above = t.copy.asOf
		}
		keeper.KeepMarks(u.Name, above)
	}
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
