// Package stranger decides when a node fetches a URL of a web site once more, as a stranger, to have it in an outage.
//
// Only views cause visits, so an idle site gets none. Visits are made one at a time, and paid for
// from an allowance that the visitors' own calls refill. The package does no I/O: each view brings the
// function that makes its lookups. See [mirror.Options.AppendStranger] for what a stranger sends.
package stranger

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// The allowance counts in calls of visitors. Each kind of visit may spend it up to its own bound, so
// that a crawler leaves some for the pages that people read, and those leave some for ending a wrong copy.
const (
	price = 10 // of one visit

	forFirstViews = 300 * price
	forLaterViews = 400 * price
	forChanges    = 450 * price
	forRefusals   = 500 * price
)

// After a visit that has brought no copy, a URL rests this long.
const restAfterFailure, restAfterRefusal = 10 * time.Second, 10 * time.Minute

// A Kind says what a visitor has got.
type Kind uint8

// These are the kinds.
const (
	Page        Kind = iota
	File             // a style, a script, a font or an image
	DatedFile        // one with Last-Modified
	LastingFile      // one that any cache may keep for a time
)

// A Copy says what the node has of the stranger's.
type Copy uint8

// These are the states of a copy.
const (
	Missing Copy = iota
	Old
	Invalidated
	Current
)

// A View is a visitor's read that the origin has answered with 200.
type View struct {
	URL, Visitor uint64 // digests
	Target       string
	Kind         Kind
	Copy         Copy
	Size         int  // about that of the unpacked body; 0: unknown
	Anonymous    bool // the visitor has no cookie
	// Run makes the stranger's lookup. With anew, it takes no stored response.
	Run func(e mirror.Errand, anew bool) Result
}

// seen returns [mirror.Errand.Seen]. A page of a few lines says nothing by its size.
func (v *View) seen() int {
	switch {
	case !v.Anonymous || v.Kind != Page:
		return 0
	case v.Size < 2<<10:
		return 1
	}
	return v.Size
}

// A Result says how a lookup has ended.
type Result uint8

// These are the results.
const (
	Fetched  Result = iota
	Found           // the disk or another node had the copy
	Refused         // there is no copy any more
	Doubtful        // a visitor without cookies has got more; the copy stays
	Limited         // the origin asks the stranger to slow down
	Failed
)

// A Stranger belongs to one mirror of one node. Its zero value is ready, and it is safe for concurrent use.
type Stranger struct {
	mu      sync.Mutex // protects the fields below
	urls    notes
	spent   int // of the allowance
	queue   []*View
	working bool
	ban     ban
}

// Earn counts a visitor's call at the origin.
func (s *Stranger) Earn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spent = max(s.spent-1, 0)
}

// Note queues a visit if one is due. If it returns true, the caller must have [Stranger.Work] called.
func (s *Stranger) Note(v *View) (begin bool) {
	needs := oneView
	if v.Copy == Missing {
		needs = needOf(v)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.of(v.URL), time.Now()
	most := forFirstViews
	if n.visitor != 0 {
		most, n.several = forLaterViews, n.several || n.visitor != v.Visitor
	}
	if n.changed = n.sizes.isNew(v, now) || n.changed; n.changed || v.Copy == Invalidated {
		most = forChanges
	}
	if v.seen() > 0 && needs == oneView {
		s.ban.witness, s.ban.witnessed = v, now
	}
	published := v.Anonymous && !n.public // it may have been refused while only users got it
	n.visitor, n.public = v.Visitor, n.public || v.Anonymous
	switch {
	case v.Copy == Current && !n.changed, n.queued, now.Before(n.restsUntil) && !published:
	case needs == never:
		n.lack = LackToken
	case needs == severalVisitors && !n.several:
		n.lack = LackVisitors
	case now.Before(s.ban.pausesUntil):
		n.lack = LackBanned
	case s.spent+price > most || len(s.queue) >= most/price:
		n.lack = LackAllowance
	default:
		n.lack, n.queued, n.changed = "", true, false
		s.spent, s.queue = s.spent+price, append(s.queue, v)
		begin, s.working = !s.working, true
	}
	return begin
}

// Work makes the visits that are queued, until none is left.
func (s *Stranger) Work() {
	for v := s.next(); v != nil; v = s.next() {
		result := v.Run(mirror.Errand{Seen: s.seenFor(v)}, v.Copy == Current)
		s.finish(v, result)
		s.judgeBan(v, result)
	}
}

func (s *Stranger) next() *View {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.queue) > 0 {
		v := s.queue[0]
		if s.queue = s.queue[1:]; !time.Now().Before(s.ban.pausesUntil) {
			return v
		}
		n := s.urls.of(v.URL)
		n.queued, n.lack, s.spent = false, LackBanned, max(s.spent-price, 0)
	}
	s.queue, s.working = nil, false
	return nil
}

func (s *Stranger) finish(v *View, result Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.urls.of(v.URL)
	n.queued, n.lack, n.restsUntil = false, "", time.Time{}
	switch result {
	case Fetched:
		n.doubtedUntil, n.failures = time.Time{}, 0
	case Found:
		s.spent = max(s.spent-price, 0)
	case Refused, Doubtful:
		n.lack, n.restsUntil, n.public = LackRefused, time.Now().Add(restAfterRefusal), v.Anonymous
	case Limited, Failed:
		n.lack, n.restsUntil, n.failures = LackFailed, time.Now().Add(restAfterFailure<<n.failures), min(n.failures+1, 6)
	}
}

// Doubts reports whether a visitor's refusal or redirect is to be checked now. Some visitors always get
// one, and each check of a copy costs a call. held says that this node has a copy.
func (s *Stranger) Doubts(url uint64, held bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.of(url), time.Now()
	if now.Before(n.doubtedUntil) || s.spent+price > forRefusals {
		return false
	}
	if n.doubtedUntil = now.Add(restAfterRefusal); held {
		n.doubtedUntil, s.spent = now.Add(restAfterFailure), s.spent+price
	}
	return true
}

// Lack says why the last view of a URL has led to no copy, or returns "".
func (s *Stranger) Lack(url uint64) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.urls.peek(url).lack
}

// These are the results of [Stranger.Lack].
const (
	LackToken     = "a part of the URL looks like a token, so the node does not fetch it as a stranger"
	LackVisitors  = "the URL has a query, so the node fetches it as a stranger only after a second visitor"
	LackAllowance = "the stranger has used up its allowance, and adds only a tenth to the origin's calls"
	LackRefused   = "a stranger does not get this page"
	LackFailed    = "the stranger's fetch has failed, or the page has more than 2 MiB"
	LackBanned    = "the origin refuses the node's stranger, although visitors without cookies get its pages"
)

// SetVersion notes a digest of the validator with which the origin has last answered a cookie. 0 means none.
func (s *Stranger) SetVersion(url, version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.urls.of(url).version = version
}

// Version is the reverse of [Stranger.SetVersion]. It does not allocate.
func (s *Stranger) Version(url uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.urls.peek(url).version
}
