package server

import (
	"net/http"
	"sync/atomic"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// The kernel sends a file for less than it takes to copy a long document to the socket. So a document that is
// often read is sent from its file on disk, as long as that needs no I/O. Otherwise it is sent from memory.

const (
	// leastHits is after how many hits the hash that names the file is worth its cost.
	leastHits = 16
	// pauseHits is for how many hits a file that was not ready is left alone.
	pauseHits = 64
)

// A hotFile is the file of a record's document.
type hotFile struct {
	hits atomic.Int64
	id   atomic.Pointer[string]
}

// idOf hashes the record's document, unless that has been done.
func (f *hotFile) idOf(rec *registry.Record) string {
	if f.id.Load() == nil {
		f.id.Store(new(bodies.FileID(rec.Key, rec.Document)))
	}
	return *f.id.Load()
}

// open returns nil unless the file is ready and sound.
func (f *hotFile) open(store *bodies.Store, rec *registry.Record, p part) *bodies.Reader {
	switch hits := f.hits.Add(1); {
	case hits < leastHits || store.Dir == "":
		return nil
	case hits == leastHits:
		f.idOf(rec)
	}
	id := f.id.Load()
	if id == nil {
		return nil
	}
	if !store.IsReady(*id) {
		f.hits.Store(leastHits - pauseHits)
		store.Warm(rec.Key, *id)
		return nil
	}
	file, err := store.Open(rec.Key, *id)
	if err != nil {
		return nil
	}
	if file.Start(p.from, p.to) != nil {
		file.Close()
		return nil
	}
	return file
}

// finishFromFile is [conn.finish] for a part of a record's document, and reports whether the file was of use.
func (c *conn) finishFromFile(h *head, rec *registry.Record, p part) bool {
	plain := c.wire == c.raw && !c.relinking.relinks() && c.request.method == http.MethodGet
	if large := h.file != nil && p.to-p.from > bodies.Tiny; !large || !plain || c.inner != nil {
		return false
	}
	file := h.file.open(c.setup.bodies, rec, p)
	if file == nil {
		return false
	}
	defer file.Close()
	if !c.endHead(p.to - p.from) {
		p.to = p.from
	}
	sent, _ := c.sendSpans(file, p.to-p.from)
	c.send(rec.Document[p.from+sent : p.to]) // what a failing disk has left
	return true
}
