package adapter

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// Some registries give only all their names at once, so each lookup of a guest downloads
// everything. The host keeps such responses briefly, and background lookups share them.
// pages_learn.go finds out which requests these are.

const (
	maxPagesKept = 4096
	maxPageBytes = 64 << 20 // of all pages of a generation
)

// pages has the responses that the lookups of one generation share.
type pages struct {
	bulkRequests
	throttle throttle
	parsers  chan struct{} // a semaphore, see awaitParser

	mu    sync.Mutex // protects the fields below, and those of the slots
	slots map[digest]*slot
	bytes int
}

// A slot has the newest response to one request.
type slot struct {
	*shared.Snapshot[page]
	key   digest
	bytes int
	used  time.Time
}

// A page is a whole response. The zero page stands for one that must not be shared.
type page struct {
	sent   time.Time
	status int
	header http.Header
	body   []byte
}

// A reading is the use of pages by one lookup, or by all calls of one list.
type reading struct {
	*pages
	name     string // "": a list
	mayShare bool

	requests []*pageRequest
	shared   int           // how many of them got another call's response
	newest   time.Time     // when the last response was asked for
	waited   time.Duration // for responses
}

// A guest that parses all names for each lookup keeps several times their size. So a burst of such lookups
// takes turns in mostParsers instances. A lookup waits no longer than parserPatience, or a quarter of its
// time, because the others may be waiting for a slow registry.
const mostParsers, parserPatience = 4, time.Second

// awaitParser waits for a turn if each lookup downloads all names. The caller must call done.
func (p *pages) awaitParser(ctx context.Context) (done func()) {
	if !p.forAll.Load() {
		return func() {}
	}
	patience := parserPatience
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/4)
	}
	select {
	case p.parsers <- struct{}{}:
		return func() { <-p.parsers }
	case <-time.After(patience):
	case <-ctx.Done():
	}
	return func() {}
}

// slot returns the slot of a request, or nil if there are too many.
func (p *pages) slot(key digest) *slot {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.slots == nil {
		p.slots = map[digest]*slot{}
	}
	if p.slots[key] == nil {
		if len(p.slots) == maxPagesKept {
			return nil
		}
		p.slots[key] = &slot{Snapshot: shared.NewSnapshot[page](context.Cause), key: key}
	}
	p.slots[key].used = time.Now()
	return p.slots[key]
}

// keep returns the page of a response, and counts its bytes.
func (p *pages) keep(s *slot, sent time.Time, answer *http.Response, body []byte) *page {
	p.mu.Lock()
	defer p.mu.Unlock()
	size := cap(body)
	for name, values := range answer.Header {
		size += len(name) + len(strings.Join(values, ""))
	}
	if p.slots[s.key] != s || p.bytes-s.bytes+size > maxPageBytes {
		return &page{}
	}
	p.bytes, s.bytes = p.bytes-s.bytes+size, size
	return &page{sent, answer.StatusCode, answer.Header, body}
}

// trim frees the pages that are too old to be shared.
func (p *pages) trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.slots, func(_ digest, s *slot) bool {
		if !s.Trim() {
			return false
		}
		p.bytes, s.bytes = p.bytes-s.bytes, 0
		return time.Since(s.used) > pollTime // until then, a guest may be reading its response
	})
}

// drop frees all pages, because the registry has changed.
func (p *pages) drop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slots, p.bytes = nil, 0
}

func mayKeep(answer *http.Response) bool {
	directives := strings.ToLower(strings.Join(answer.Header.Values("Cache-Control"), ","))
	return answer.StatusCode < http.StatusBadRequest && !strings.Contains(directives, "no-store")
}

// A sending makes the guest's request.
type sending func() (*exchange, error)

// send returns the response to a request, and when the registry was asked for it. ctx bounds
// the wait for another call's response. limit is how much of a body the guest can read.
func (rd *reading) send(ctx context.Context, q *pageRequest, limit int64, send sending) (e *exchange, sent time.Time, err error) {
	began := time.Now()
	var s *slot
	if q.bulk || rd.name == "" && q.get {
		s = rd.slot(q.exact)
	}
	if s != nil && rd.mayShare {
		e, sent, err = rd.share(ctx, s, q, limit, send)
	}
	if e == nil && err == nil {
		sent = time.Now()
		e, err = rd.sendOwn(ctx, s, q, send)
	}
	rd.newest, rd.waited = sent, rd.waited+time.Since(began)
	return e, sent, err
}

// add takes in the part of one request, whose exchange is nil if it has failed.
func (rd *reading) add(part *reading, q *pageRequest, e *exchange) {
	q.redirected = e != nil && e.answer.StatusCode/100 == 3 && e.answer.Header.Get("Location") != ""
	rd.shared, rd.waited = rd.shared+part.shared, rd.waited+part.waited
	if part.newest.After(rd.newest) {
		rd.newest = part.newest
	}
}

// share gets a response through its slot. It returns none if another call has got one that
// must not be shared.
func (rd *reading) share(ctx context.Context, s *slot, q *pageRequest, limit int64, send sending) (own *exchange, sent time.Time, err error) {
	began := time.Now()
	// A further page must not be older than the one before it, or items could fall between them.
	fits := func(p *page) bool { return p.status != 0 && !(q.continues && p.sent.Before(rd.newest)) }
	p, err := s.Get(ctx, shared.Need[page]{Name: rd.name, Reuse: fits}, func(context.Context) (_ *page, err error) {
		sent = time.Now()
		if own, err = send(); err != nil {
			return nil, err
		}
		if !mayKeep(own.answer) {
			return &page{}, nil
		}
		body, whole := readAhead(own.answer, limit)
		if q.whole.Store(whole); !whole {
			return &page{}, nil
		}
		return rd.keep(s, sent, own.answer, body), nil
	})
	switch {
	case err != nil:
		return nil, began, err
	case p.status == 0:
		rd.forget(q)
	case own == nil:
		rd.shared++
		q.whole.Store(true)
		answer := &http.Response{StatusCode: p.status, Header: p.header, Body: io.NopCloser(bytes.NewReader(p.body))}
		return &exchange{answer: answer, shared: p.body, cancel: func() {}}, p.sent, nil
	}
	return own, sent, nil
}

// sendOwn makes a request without waiting for others. If the guest reads the whole response, that
// goes into the slot, which may be nil. Nothing is read ahead, since the body may be a stream.
func (rd *reading) sendOwn(ctx context.Context, s *slot, q *pageRequest, send sending) (*exchange, error) {
	end, sent := func(*page, registry.Evidence, error) {}, time.Now()
	if s != nil {
		end = s.Begin(ctx, rd.name)
	}
	e, err := send()
	if err != nil || !mayKeep(e.answer) {
		end(&page{}, registry.Evidence{}, err)
		return e, err
	}
	e.answer.Body = &teeBody{ReadCloser: e.answer.Body, copies: s != nil, atEnd: func(body []byte) {
		if q.whole.Store(true); s != nil {
			end(rd.keep(s, sent, e.answer, body), registry.Evidence{}, nil)
		}
	}}
	return e, nil
}

// readAhead reads a body, and leaves it for the guest to read, with the error that ended it.
func readAhead(answer *http.Response, limit int64) (body []byte, whole bool) {
	body, err := io.ReadAll(io.LimitReader(answer.Body, limit+1))
	answer.Body = &bufferedBody{answer.Body, bytes.NewReader(body), err}
	return body, err == nil && int64(len(body)) <= limit
}

type bufferedBody struct {
	io.Closer
	read *bytes.Reader
	err  error
}

func (b *bufferedBody) Read(to []byte) (int, error) {
	if b.read.Len() == 0 && b.err != nil {
		return 0, b.err
	}
	return b.read.Read(to)
}

// A teeBody reports that a body was read to its end.
type teeBody struct {
	io.ReadCloser
	copies bool
	copied []byte
	atEnd  func(copied []byte) // nil: the body has ended
}

func (b *teeBody) Read(to []byte) (int, error) {
	n, err := b.ReadCloser.Read(to)
	if b.copies {
		b.copied = append(b.copied, to[:n]...)
	}
	if err == io.EOF && b.atEnd != nil {
		b.atEnd(b.copied)
	}
	if err != nil {
		b.atEnd = nil
	}
	return n, err
}
