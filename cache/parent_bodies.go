package cache

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// A long body that is in its record goes to a leaf like one that is a file: the answer refers to it.
// So it streams to the leaf's clients, and crosses the link only if one of them wants it. Its id is a
// hash, by which a leaf that has the body needs only the new headers.

const (
	// leastReferred is the length from which a body is worth the round trip that asks for it.
	leastReferred = 16 << 10
	// mostLent bounds the bytes of all loans. Memory holds most of them anyway.
	mostLent = 64 << 20
)

// documentID returns the id by which leaves read the body in a record, or "" if they get it with the
// record. rec may be nil.
func documentID(rec *registry.Record) string {
	isResponse := rec != nil && rec.Kind == registry.KindResponse
	if !isResponse || len(rec.Document) < leastReferred || len(rec.Document) > bodies.Short {
		return ""
	}
	sum := sha256.New()
	fmt.Fprintf(sum, "%q%q", rec.Key.Registry, rec.Key.Name) // a body belongs to one key
	sum.Write(rec.Document)
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

// Referring returns a record as a leaf gets it that can read bodies. rec may be nil.
func (c *Cache) Referring(rec *registry.Record) *registry.Record {
	id := documentID(rec)
	if id == "" || !c.loans.lend(id, rec) && c.InMemory(rec.Key) != rec {
		return rec
	}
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
func (c *Cache) openDocument(key registry.Key, id string, offset int64) io.ReadCloser {
	rec := c.loans.find(id)
	if rec == nil {
		if rec = c.InMemory(key); rec == nil || documentID(rec) != id {
			return nil
		}
	}
	if rec.Key != key || offset < 0 || offset > int64(len(rec.Document)) {
		return nil
	}
	body, _ := c.bodies.OpenDocument(rec.Document, offset) // without memory it is missing, and the leaf's request passes
	return body
}

// loans keep the records whose bodies leaves may yet ask for, since another response may take their
// place in memory before that.
type loans struct {
	mu    sync.Mutex // protects the fields below
	byID  map[string]loan
	bytes int
}

type loan struct {
	rec *registry.Record
	end *time.Timer
}

// lend reports whether there is room.
func (ls *loans) lend(id string, rec *registry.Record) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l, lent := ls.byID[id]; lent {
		running := l.end.Stop()
		if running {
			l.end.Reset(mostPatience)
		}
		return running
	}
	size := rec.Size()
	if ls.bytes+size > mostLent {
		return false
	}
	if ls.byID == nil {
		ls.byID = map[string]loan{}
	}
	ls.bytes += size
	ls.byID[id] = loan{rec, time.AfterFunc(mostPatience, func() {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		delete(ls.byID, id)
		ls.bytes -= size
	})}
	return true
}

func (ls *loans) find(id string) *registry.Record {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.byID[id].rec
}
