package cache

import (
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/worth"
	"github.com/edgecache/edgecache/registry"
)

// On disk, the record of a response refers to its document if that is long, see [bodies.Pays]. A read
// puts the document back. So memory, members and leaves have the record as it was fetched, and a response
// in memory does not depend on the disk. Without room for a file, the document stays in its record.

// writeBatch writes the files of a batch, and then its records.
func (d *disk) writeBatch(b *batch) error {
	b.put = slices.DeleteFunc(b.put, d.homes.staysInMemory)
	var replaced, added []string // files
	toPut := b.put
	for _, w := range b.writes {
		if w.entry == nil {
			replaced = appendOther(replaced, d.storedFile(w.key), "")
			continue
		}
		if len(toPut) == 0 || toPut[0].Key != w.key {
			d.labelConfirmed(w)
			continue
		}
		s := toPut[0]
		toPut = toPut[1:]
		if s.Record == nil || s.Record.Kind != registry.KindResponse {
			continue
		}
		if d.mayFile(s.Key, s.Record) {
			id := bodies.FileID(s.Key, s.Record.Document)
			if file := d.bodies.Put(s.Key, id, s.Record.Document); file != nil {
				defer file.Release() // until the record is written, only this hold keeps the sweep away
				s.Record = referTo(id, s.Record)
			}
		}
		d.label(s.Record, w.entry, d.timeOf(w.entry.lastUse()))
		old, file := d.storedFile(s.Key), mirror.BodyOf(s.Record).ID
		replaced, added = appendOther(replaced, old, file), appendOther(added, file, old)
	}
	err := d.store.Write(b.directory, b.put, b.confirm, b.del)
	orphans := replaced
	if err != nil {
		orphans = added
	} else if s, ok := d.store.(interface{ StartSync() }); ok && len(replaced) > 0 && d.bodies.RoomFor(worth.Orphaned, time.Time{}) < batchBytes {
		s.StartSync() // the next batch evicts these files, and a kill must not bring back their records
	}
	for _, id := range orphans {
		d.bodies.Orphan(id)
	}
	return err
}

// appendOther appends an id that is neither empty nor the same as another.
func appendOther(ids []string, id, other string) []string {
	if id == "" || id == other {
		return ids
	}
	return append(ids, id)
}

// storedFile returns the id of the file to which the disk's record of a key refers, or "". A new key costs no read.
func (d *disk) storedFile(key registry.Key) string {
	if u := d.ups.Load().byName[key.Registry]; u == nil || u.mirror == nil || d.bodies.Dir == "" {
		return ""
	}
	if s, ok := d.store.(filteredStore); ok && s.Lacks(key) {
		return ""
	}
	s, _ := d.store.Get(key) // the sweep finds what an error hides
	if s == nil {
		return ""
	}
	return mirror.BodyOf(s.Record).ID
}

// label tells the file to which a record refers, if it does, about its entry. used may be zero.
func (d *disk) label(rec *registry.Record, e *entry, used time.Time) {
	if rec == nil || rec.Kind != registry.KindResponse {
		return
	}
	if id := mirror.BodyOf(rec).ID; id != "" {
		ends := d.timeOf(e.confirmedAt()).Add(min(e.windows.Serve, longAgo))
		d.bodies.Label(id, bodies.Label{Tag: placement.Tag(e.key), Used: used, Ends: ends})
	}
}

// labelConfirmed is label for a change that leaves the record on disk as it is.
func (d *disk) labelConfirmed(w *write) {
	rec := w.entry.record()
	if d.mayFile(w.key, rec) {
		s, _ := d.store.Get(w.key) // without it, the next sweep labels the file
		if s == nil {
			return
		}
		rec = s.Record
	}
	d.label(rec, w.entry, time.Time{})
}

// mayFile leaves a confidential document to the store, which erases it in time. rec may be nil.
func (d *disk) mayFile(key registry.Key, rec *registry.Record) bool {
	if rec == nil || rec.Kind != registry.KindResponse || !bodies.Pays(rec.Document) {
		return false
	}
	u := d.ups.Load().byName[key.Registry]
	isShared := u != nil && !u.confidential(key.Name, rec)
	return isShared && d.bodies.Dir != "" && mirror.Status(rec) != 0
}

// filedBody returns the file that has the document of a stored record, or the zero value. s may be nil.
func filedBody(s *registry.Stored) mirror.Body {
	if s != nil && s.Record != nil && s.Record.Kind == registry.KindResponse {
		if body := mirror.BodyOf(s.Record); bodies.IsFiled(body.Length) {
			return body
		}
	}
	return mirror.Body{}
}

// getWhole is [Store.Get] with the document put back, and nil if that is lost. If the document
// is a file, it also returns the entry as the store has it.
func (d *disk) getWhole(key registry.Key) (whole, filed *registry.Stored, err error) {
	s, err := d.store.Get(key)
	body := filedBody(s)
	if body.ID == "" || err != nil {
		return s, nil, err
	}
	document, err := d.bodies.Get(key, body.ID, body.Length)
	if errors.Is(err, bodies.ErrMissing) {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	whole = new(*s)
	whole.Record = withDocument(s.Record, document)
	return whole, s, nil
}

// lostFile reports whether a stored record refers to a file that was evicted or deleted. Such records
// would otherwise pile up until they have half of the disk.
func (d *disk) lostFile(s *registry.Stored) bool {
	id := mirror.BodyOf(s.Record).ID
	return id != "" && d.bodies.Lacks(id)
}

// useFile keeps the file of a document that is in use in memory from being evicted. It returns s, which
// may be nil, or nil if the file is lost.
func (d *disk) useFile(s *registry.Stored) *registry.Stored {
	if id := filedBody(s).ID; id != "" {
		file, err := d.bodies.Open(s.Key, id)
		if err != nil {
			return nil
		}
		file.Close()
	}
	return s
}
