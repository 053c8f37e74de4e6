package adapter

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"
)

// bulkRequests learns which requests of a guest download all names: the pages with which its
// list ends, and what two lookups of different names have in common if they end with the same
// request. A request for a one-time token is neither, since the request after it always differs.
type bulkRequests struct {
	// forAll says that the lookups of two names have ended with the same request.
	forAll atomic.Bool

	mu       sync.Mutex      // protects the fields below
	targets  map[digest]bool // those of first pages
	name     string          // of the last lookup
	previous []*pageRequest  // of that lookup
}

type digest [sha256.Size]byte

// A pageRequest describes a request of a lookup or a list.
type pageRequest struct {
	endpoint digest // the URL without its query and the digits of its path, as all pages of a list have it
	target   digest // the method, the URL and the body
	plain    digest // those, and the headers apart from conditions
	exact    digest // everything; only requests that agree in this share a response

	get        bool
	continues  bool        // it asks for a further page, or follows a redirect
	bulk       bool        // it is known to answer for many names
	redirected bool        // its response is a redirect
	whole      atomic.Bool // its response was read to the end, and may be kept
}

var conditions = map[string]bool{"If-None-Match": true, "If-Modified-Since": true}

// note adds a request to those of the reading.
func (rd *reading) note(r *http.Request, body []byte) *pageRequest {
	q := &pageRequest{get: r.Method == http.MethodGet && len(body) == 0}
	q.endpoint = sha256.Sum256(fmt.Append(nil, r.Method, r.URL.Host, strings.FieldsFunc(r.URL.Path, unicode.IsDigit)))
	h := sha256.New()
	fmt.Fprintf(h, "%s %s %d %s", r.Method, r.URL, len(body), body)
	h.Sum(q.target[:0])
	_ = r.Header.WriteSubset(h, conditions) // a hash does not fail
	h.Sum(q.plain[:0])
	_ = r.Header.Write(h)
	h.Sum(q.exact[:0])
	q.bulk = rd.knows(q)
	if n := len(rd.requests); n > 0 && q.get {
		before := rd.requests[n-1]
		q.continues = before.redirected || before.endpoint == q.endpoint
		q.bulk = q.bulk || q.continues && before.bulk
	}
	if len(rd.requests) < maxPages {
		rd.requests = append(rd.requests, q)
	}
	return q
}

func (b *bulkRequests) knows(q *pageRequest) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.targets[q.target]
}

func (b *bulkRequests) forget(requests ...*pageRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, q := range requests {
		delete(b.targets, q.target)
	}
}

func (b *bulkRequests) addLocked(q *pageRequest) {
	if b.targets == nil || len(b.targets) == maxPagesKept {
		b.targets = map[digest]bool{}
	}
	if q.whole.Load() {
		b.targets[q.target] = true
	}
}

// learnFromList takes the requests of a list that has succeeded.
func (b *bulkRequests) learnFromList(requests []*pageRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, q := range slices.Backward(requests) {
		if !q.continues {
			if q.get {
				b.addLocked(q)
			}
			return
		}
	}
}

// learnFromLookup takes the requests of a lookup that has got an answer.
func (b *bulkRequests) learnFromLookup(name string, requests []*pageRequest) {
	for len(requests) > 1 && requests[len(requests)-2].redirected { // it may lead to another URL each time
		requests = requests[:len(requests)-1]
	}
	if len(requests) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	previous, otherName, last := b.previous, !strings.EqualFold(name, b.name), requests[len(requests)-1]
	b.name, b.previous = strings.Clone(name), requests
	reads := last.get || len(requests) == 1 // a query may be a POST, but so is a logout
	if !otherName || !reads || previous == nil {
		return
	}
	// The requests before the last may be about the name, unless one lookup only adds a login.
	common := min(len(previous), len(requests))
	same := func(a, b *pageRequest) bool { return a.plain == b.plain }
	if requests = requests[len(requests)-common:]; !slices.EqualFunc(previous[len(previous)-common:], requests, same) {
		return
	}
	b.forAll.Store(true)
	for _, q := range requests {
		if !q.continues && (q.get || q == last) {
			b.addLocked(q)
		}
	}
}
