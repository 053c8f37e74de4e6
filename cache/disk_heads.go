package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// A head is what a read from disk has brought of a response whose document is a file. Once memory has
// evicted the response, a mirror's server gets the head instead, and has the kernel send the file. Nobody
// else gets it. A head is judged like a read that has taken very long, and goes when memory or the queue
// gets anything else of its key.
type head struct {
	stored    *registry.Stored // only the holder of the order lock may see its record
	rec       *registry.Record // the same for clients
	id        string
	length    uint64
	ups       *upstreams
	directory uint32
	asOf      registry.Position // see diskRead

	servedAt uint64 // heads.served at its last use
	streak   int    // how many uses in a row have come soon after the one before
}

const (
	headsPart = 4 // heads take at most this part of the memory
	// A response goes back into memory after hotStreak uses in a row before each of which less
	// than half of the memory's size was served. It would have stayed there.
	hotStreak = 2
)

// heads need the order lock.
type heads struct {
	byKey  map[registry.Key]*head
	bytes  int64
	served uint64 // the bytes of the documents that were sent or read from files
}

func (h *head) size() int64 { return int64(charge(h.stored.Key, h.rec)) }

// keepHeadLocked keeps what a read has brought, whether or not its entry e has gone into memory. filed may be nil.
func (d *disk) keepHeadLocked(r *diskRead, directory uint32, filed *registry.Stored, e *entry) {
	m, hs := d.mem, &d.mem.heads
	unchanged := e != nil && e.mode() == registry.ModeNone && d.findLocked(r.key) == nil
	if filed == nil || !unchanged || m.forgotten.Load() == 0 {
		return
	}
	m.dropHeadLocked(e.key)
	body := filedBody(filed)
	filed.Key, filed.Record.Key = e.key, e.key
	hs.served += uint64(body.Length)
	h := &head{stored: filed, rec: filed.Record.WithIndex(filed.Record.Index), id: body.ID, length: uint64(body.Length),
		ups: d.ups.Load(), directory: directory, asOf: r.asOf, servedAt: hs.served}
	for other := range hs.byKey {
		if len(hs.byKey) < d.bodies.MostOpen && hs.bytes+h.size() <= int64(m.limit.Load()/headsPart) {
			break
		}
		m.dropHeadLocked(other)
	}
	if hs.byKey == nil {
		hs.byKey = map[registry.Key]*head{}
	}
	hs.byKey[e.key], hs.bytes = h, hs.bytes+h.size()
	m.extras.hold(&m.extras.charged, h.rec, uint32(h.size()))
	m.balance()
}

func (m *memory) dropHeadLocked(k registry.Key) {
	if h := m.heads.byKey[k]; h != nil {
		delete(m.heads.byKey, k)
		m.heads.bytes -= h.size()
		m.extras.release(&m.extras.charged, h.rec, uint32(h.size()))
	}
}

// useHead returns the entry of a head, and the id of its file, or nil if the disk must be read. d may be nil.
func (d *disk) useHead(u *upstream, name string) (*entry, string) {
	if d == nil {
		return nil, ""
	}
	d.order.Lock()
	defer d.order.Unlock()
	hs := &d.mem.heads
	h := hs.byKey[registry.Key{Registry: u.Name, Name: name}]
	if h == nil || h.ups != d.ups.Load() || h.directory != d.store.Directory() {
		return nil, ""
	}
	if h.streak++; hs.served-h.servedAt >= d.mem.limit.Load()/2 {
		h.streak = 0
	}
	hs.served += h.length
	h.servedAt = hs.served
	if mode, _ := d.judgeStoredLocked(u, h.stored, h.asOf); mode > registry.ModeNone || h.streak >= hotStreak {
		return nil, ""
	}
	e := d.entryOfStored(u, h.stored, registry.ModeNone)
	if e.rec != h.stored.Record { // it has other wishes now
		return nil, ""
	}
	e.rec = h.rec
	return e, h.id
}

// serveHead answers the first glance of a mirror's server from a fresh head, and reports whether it has.
func (l *httpLookup) serveHead(now time.Duration, f *found) bool {
	if l.held != nil || !l.q.Tentative {
		return false
	}
	e, id := l.fills.disk.useHead(l.u, l.q.Name)
	if e == nil {
		return false
	}
	v := l.evaluate(l.u, e, now)
	if v.State != freshness.Fresh || !v.Within(l.q.MaxAge) || !l.bodies.IsReady(id) {
		return false
	}
	l.fills.disk.stats.found.Add(1)
	f.serve(e, v)
	f.hit = true
	return true
}
