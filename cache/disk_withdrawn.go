package cache

import "github.com/edgecache/edgecache/registry"

// An absence and an answer with no-store never reach the disk. The record that was
// there before must go, or it would come back in the next outage.

// A withdrawal is such an answer.
type withdrawal struct {
	certain bool // it needs no second answer, see entries.mustConfirmLocked
}

// ends reports whether a record must go that invalidations of this mode cover. One
// empty answer is not enough for the others, which the next lookup has confirmed.
func (w *withdrawal) ends(m registry.Mode) bool { return w.certain || m >= registry.ModeVerify }

// outdateUnheldLocked handles the outcome of a fetch if memory holds no record of the
// key, but the disk may: it was slow, or the record was evicted during the fetch.
func (d *disk) outdateUnheldLocked(u *upstream, held *entry, r *reply, have *registry.Record, out outcome) {
	e := out.entry
	passes := e != nil && e.flags.Load()&passing != 0 && !r.copied
	if !passes && !(out.stored && (e.absent() || isMarker(e.rec))) {
		return
	}
	d.outdateLocked(e.key, have, e.index)
	if have == nil && (held == nil || !held.known()) {
		d.withdrawLocked(e.key, &withdrawal{certain: passes || r.deliberate || u.can.PushEmpty || u.can.Exact})
	}
}

// outdateLocked keeps the record on disk from being served under an index below
// that of an answer which has withdrawn it. If the registry was asked about a
// record, have, the key is deleted on disk. If have is nil, or the deletion cannot
// be queued, memory notes the index, and records that are read from disk get a
// higher one.
func (d *disk) outdateLocked(k registry.Key, have *registry.Record, index uint64) {
	d.supersedeLocked(k)
	if have == nil || !d.enqueueLocked(k, nil, 0) {
		d.mem.noteUnsaved(index)
	}
}

// withdrawLocked deletes the record of a key once a read has found one. To delete it
// unseen would take names that somebody invents to the disk.
func (d *disk) withdrawLocked(k registry.Key, w *withdrawal) {
	if queued := d.findLocked(k); queued != nil {
		if queued.entry != nil && w.ends(d.modeOfLocked(queued.entry)) {
			d.enqueueLocked(k, nil, 0)
		}
		return
	}
	r := d.readsByKey[k]
	if r == nil {
		r = &diskRead{key: k, until: forever}
		d.beginReadLocked(r)
	}
	r.superseded, r.withdrawn = true, w
}

// withdraws reports whether the record of e says that what its name had before is gone.
func (e *entry) withdraws() bool {
	emptied := e.rec.Kind == registry.KindService && len(e.rec.Instances) == 0
	return emptied || e.negative()
}
