package history

import (
	"math/rand/v2"
	"strconv"

	"github.com/edgecache/edgecache/internal/model/selection"
	"github.com/edgecache/edgecache/registry"
)

// Notes are the part of the store that keeps texts as durably as invalidations, also on a full disk.
type Notes interface {
	Notes(prefix string) map[string]string
	SetNotes(notes map[string]string) error
}

// A purge is a note from before its invalidation is logged until the files have it. So no crash brings its records
// back, and the invalidation need not wait for the files. The note's text is the content of the frame.
const notePrefix = "/history/"

// Purge voids the records so far that some selectors cover. It must be called before their invalidation is logged.
func (h *History) Purge(selectors []registry.Selector) {
	h.purging.Lock() // A purge that finds its records void relies on the note of the one before.
	defer h.purging.Unlock()
	for _, s := range selectors {
		h.mu.Lock()
		isNeeded := h.keep > 0 && h.labels.void(h.cache, s)
		h.mu.Unlock()
		if !isNeeded {
			continue
		}
		id := rand.Uint64() // tells the frame from that of an earlier purge of the same names
		content := registry.AppendInvalidation(nil, &registry.Invalidation{Origin: id, Mode: registry.ModeHard, Selectors: []registry.Selector{s}})
		name := notePrefix + strconv.FormatUint(id, 16)
		if notes := h.files.Notes; notes != nil {
			_ = notes.SetNotes(map[string]string{name: string(content)}) // it refuses only large ones
		}
		h.enqueuePurge(name, content)
	}
}

func (h *History) enqueuePurge(note string, content []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.enqueueLocked(event{minute: h.nowLocked(), kind: framePurge, purge: content})
	h.noted = append(h.noted, note)
}

// restorePurges queues the purges that the last run could not write. The files have no change that came after these.
// A purge that they have already is not repeated, since it would void later records too.
func (h *History) restorePurges() {
	f := &h.files
	if f.Notes == nil {
		return
	}
	lacking := map[string]string{}
	for name, content := range f.Notes.Notes(notePrefix) {
		lacking[content] = name
	}
	if len(lacking) == 0 {
		return
	}
	_ = f.read(func(_ minute, _ int, kind byte, content []byte) error { // what cannot be read counts as lacking
		if name, ok := lacking[string(content)]; ok && kind == framePurge {
			f.noted = append(f.noted, name)
			delete(lacking, string(content))
		}
		return nil
	})
	for content, name := range lacking {
		h.enqueuePurge(name, []byte(content))
	}
}

// forgetNotes must be called only when the files have all purges so far, or no record that these cover.
func (f *files) forgetNotes() {
	if f.Notes != nil {
		for _, name := range f.noted {
			_ = f.Notes.SetNotes(map[string]string{name: ""}) // it refuses only large ones
		}
	}
	f.noted = nil
}

// purges are hard invalidations with the last places at which they stand.
type purges struct {
	places selection.Selectors[int]
}

func (f *files) purges() (*purges, error) {
	p := &purges{}
	return p, f.read(func(_ minute, place int, kind byte, content []byte) error {
		if kind != framePurge {
			return nil
		}
		inv, err := registry.ParseInvalidation(content)
		if err != nil {
			return err
		}
		p.places.Set(inv.Selectors[0], place)
		return nil
	})
}

// cover reports whether a purge after a place covers a record.
func (p *purges) cover(c Cache, place int, rec *registry.Record) bool {
	for s, at := range p.places.Candidates(rec.Key.Name, rec.Tags) {
		if at > place && c.Covers(s, rec) {
			return true
		}
	}
	return false
}
