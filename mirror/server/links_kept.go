package server

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"sync"
	"unsafe"
	"weak"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

const (
	// maxBases bounds the rewritten bodies of one record, because clients choose the base URL.
	maxBases = 4
	// A rewritten body may take 1/rewrittenPart of cache.memory. A full cache would drop a larger one at once.
	rewrittenPart = 8
)

// rewrites are the bodies of one record with replaced links. They are a derived value, so they count
// towards cache.memory, and go with their record, at a reload, or when the memory is needed.
type rewrites struct {
	growth registry.Growth
	recent struct { // [registry.SizeOf] would not find growth beside a mutex
		sync.Mutex           // protects list, and makes concurrent clients wait for one rewrite
		list       []rewrite // the last one was used last
	}
}

type rewrite struct {
	base    string
	body    []byte // nil: it is too large
	spillID string
}

func (r rewrite) size() int {
	return int(unsafe.Sizeof(r)) + len(r.base) + cap(r.body) + len(r.spillID)
}

// noteRecord says from which record the answer that has begun comes. The pointer is weak, so that a
// slow client does not keep an evicted record in memory.
func (l *relinking) noteRecord(rec *registry.Record) {
	if !l.relinks() || l.response.status != http.StatusOK || l.request.method != http.MethodGet {
		return
	}
	kept := rec.Derived(&l.setup.rewrites)
	if kept == nil {
		kept = rec.Derive(&l.setup.rewrites, new(rewrites))
	}
	l.kept = weak.Make(kept.(*rewrites))
}

// keptBody returns the body that is kept for the client's links if that is short, and then makes the head that has
// begun true of it. Otherwise it returns nil. Unlike [relinking.relinked], it allocates nothing.
func (l *relinking) keptBody() []byte {
	if !l.relinks() || l.inner != nil {
		return nil
	}
	var r rewrite
	if kept := l.kept.Value(); kept != nil {
		r = kept.get(l.base, func() ([]byte, bool) { return nil, false })
	}
	if r.body == nil || len(r.body) > bodies.Tiny { // a longer one must be pinned
		return nil
	}
	l.relinkIndexHead()
	return r.body
}

// relinked returns an index for the client and its length, and makes the head that has begun true of them.
// The caller must call done after sending the body. If whole is false, the body has lost its beginning.
func (l *relinking) relinked(s *Server, body io.Reader, length int64) (_ io.Reader, _ int64, done func(), whole bool) {
	if l.response.status != http.StatusNotModified && length == 0 {
		return body, length, func() {}, true
	}
	packed, json := l.relinkIndexHead()
	kept, store := l.kept.Value(), l.setup.bodies
	replace := func() io.Reader { return l.replacing(body, packed, json) }
	if kept == nil || length > store.Cached/rewrittenPart || !rewind(body) {
		return replace(), -1, func() {}, true
	}
	r := kept.get(l.base, func() ([]byte, bool) { return s.readRewritten(replace(), length, store.Cached/rewrittenPart) })
	if r.body != nil {
		switch file, err := store.Pin(r.body, r.spillID, nil); {
		case file != nil:
			return file, int64(len(r.body)), func() { file.Close() }, true
		case err == nil:
			return bytes.NewReader(r.body), int64(len(r.body)), func() { store.Unpin(r.body) }, true
		}
	}
	whole = rewind(body)
	return replace(), -1, func() {}, whole
}

// replacing returns a reader of a body with the client's links.
func (l *relinking) replacing(body io.Reader, packed, json bool) io.Reader {
	switch r := &l.request; {
	case r.reads() && l.setup.ContentOf(r.target) == mirror.ContentIndex:
		return l.setup.RelinkIndex(body, packed, r.target, mirror.View{Base: l.base, Told: l.told, JSON: json})
	case json:
		return l.setup.jsonLinks.Replace(body, packed, r.target, l.base, r.reads())
	}
	return mirror.ReplaceLinks(body, packed, l.replacedLinks(), l.base)
}

// rewind goes to the start of a stored body. It returns false unless all of the body is there.
func rewind(body io.Reader) bool {
	switch body := body.(type) {
	case *bytes.Reader:
		_, err := body.Seek(0, io.SeekStart)
		return err == nil
	case *bodies.Reader:
		length, there := body.Progress()
		return there == length && body.Start(0, 0) == nil
	}
	return false
}

// get returns the rewrite for a base URL. If there is none, it keeps what read returns with true.
func (k *rewrites) get(base string, read func() ([]byte, bool)) (r rewrite) {
	recent := &k.recent
	recent.Lock()
	defer recent.Unlock()
	if at := slices.IndexFunc(recent.list, func(r rewrite) bool { return r.base == base }); at >= 0 {
		r = recent.list[at]
		recent.list = append(slices.Delete(recent.list, at, at+1), r)
		return r
	}
	body, ok := read()
	if !ok {
		return r
	}
	if len(recent.list) == maxBases {
		k.growth.Add(-recent.list[0].size())
		recent.list = slices.Delete(recent.list, 0, 1)
	}
	r = rewrite{base, body, bodies.NewID()}
	recent.list = append(recent.list, r)
	k.growth.Add(r.size())
	return r
}

// readRewritten returns a body of about this length, or nil if it has more than maxSize bytes. Nothing
// counts its memory meanwhile, so it fails while the server reads another one.
func (s *Server) readRewritten(body io.Reader, length, maxSize int64) (_ []byte, ok bool) {
	if !s.rewriting.TryLock() {
		return nil, false
	}
	defer s.rewriting.Unlock()
	whole := bytes.NewBuffer(make([]byte, 0, length+length/4+bytes.MinRead))
	if n, err := whole.ReadFrom(io.LimitReader(body, maxSize+1)); err != nil || n > maxSize {
		return nil, err == nil
	}
	return bytes.Clone(whole.Bytes()), true
}
