package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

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
