package cache

import (
	"io"

	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A long body that is in its record goes to a leaf like one that is a file: the answer refers to it.
// So it streams to the leaf's clients, and crosses the link only if one of them wants it. Its id is a
// hash, by which a leaf that has the body needs only the new headers.

const (
	// leastReferred is the length from which a body is worth the round trip that asks for it.
	leastReferred = 16 << 10
	// Loans may keep a quarter of Options.Memory, or leastLent bytes if that is more.
	leastLent = 16 << 20
)

// documentID returns the id by which leaves read the body in a record, or "" if they get it with the
// record. rec may be nil.
func documentID(rec *registry.Record) string {
	isResponse := rec != nil && rec.Kind == registry.KindResponse
	if !isResponse || len(rec.Document) < leastReferred || len(rec.Document) > bodies.Short {
		return ""
	}
	return bodies.DocumentID(rec.Key, rec.Document)
}

// Referring returns a record as a leaf gets it that can read bodies. rec may be nil.
func (c *Cache) Referring(rec *registry.Record) *registry.Record {
	id := documentID(rec)
	if id == "" || !c.asParent.lend(id, rec) && c.InMemory(rec.Key) != rec {
		return rec
	}
	return referTo(id, rec)
}

func (p *parent) lend(id string, rec *registry.Record) bool {
	return p.loans.Lend(id, rec, max(int(p.mem.limit.Load()/4), leastLent))
}

// releaseDocument makes what a lookup has found refer to its body, which becomes a loan or else a file.
// The answers to a burst wait for the link, and would all keep bodies for which memory has no room.
func (p *parent) releaseDocument(q ask.Question, f *found) {
	rec := f.entry.record()
	if rec != nil && rec.Key != q.Key {
		rec = mirror.Renamed(rec, q.Name)
	}
	if q.Have == recordDigest(rec) {
		return
	}
	id := documentID(rec)
	if id != "" && (p.lend(id, rec) || p.mirrors.bodies.Park(q.Key, id, rec.Document, mostPatience)) {
		f.entry, f.rec = f.entry.clone(), referTo(id, rec)
		f.entry.rec = f.rec
	}
}

func referTo(id string, rec *registry.Record) *registry.Record {
	head := mirror.WithBody(rec, mirror.Body{ID: id, Length: int64(len(rec.Document))})
	head.Seal(rec.Index)
	return head
}

// withHeldDocument is the reverse of [Cache.Referring], if held has the body. Both may be nil.
func withHeldDocument(rec, held *registry.Record) *registry.Record {
	if id := mirror.BodyOf(rec).ID; id != "" && id == documentID(held) {
		return withDocument(rec, held.Document)
	}
	return rec
}

// openDocument returns a body to which [Cache.Referring] has referred, or nil.
func (p *parent) openDocument(key registry.Key, id string, offset int64) io.ReadCloser {
	rec := p.loans.Collect(id)
	if rec == nil {
		if rec = p.mem.peek(key).record(); rec == nil || documentID(rec) != id {
			return nil
		}
	}
	if rec.Key != key || offset < 0 || offset > int64(len(rec.Document)) {
		return nil
	}
	body, _ := p.mirrors.bodies.OpenDocument(rec.Document, offset) // without memory it is missing, and the leaf's request passes
	return body
}
