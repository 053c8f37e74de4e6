// Package stranger decides when a node fetches a URL of a web site once more, as a stranger, to have it in an outage.
//
// Only views cause visits, so an idle site gets none. Visits are made one at a time, and paid for
// from an allowance that the visitors' own calls refill. Each node has a [Stranger], and all claim their visits
// from one [Ledger]. The package does no I/O: each view brings the functions that make its lookups.
// See [mirror.Options.AppendStranger] for what a stranger sends.
package stranger

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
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
	URL       uint64 // a digest
	Visitor   int    // see [Visitor]
	Target    string
	Kind      Kind
	Copy      Copy
	Size      int  // about that of an unpacked page; 0: unknown
	Changed   bool // see [mirror.MayHaveChanged]
	Anonymous bool // the visitor has no cookie
	// Claim asks the cluster's [Ledger].
	Claim func(mirror.Errand) mirror.Grant
	// Run makes the stranger's lookup. With anew, it takes no stored response.
	Run func(e mirror.Errand, anew bool) Result

	cause mirror.Cause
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
	urls    notes[note]
	earned  int // see [mirror.Claim.Earned]
	queue   []*View
	working bool
	ban     ban
}

// Earn counts a visitor's call at the origin.
func (s *Stranger) Earn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.earned = min(s.earned+1, forRefusals)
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
	switch {
	case v.Changed, v.Copy == Invalidated:
		v.cause = mirror.CauseChange
	case needs == oneView, n.visitors.several:
		v.cause = mirror.CauseView
	}
	if v.seen() > 0 && needs == oneView {
		s.ban.witness, s.ban.witnessed = v, now
	}
	mostQueued := n.visitors.bound(v.cause) / price
	isSecond, resized := n.visitors.add(v.Visitor) && needs == severalVisitors, !mirror.IsSameSize(n.size, v.Size)
	if isSecond {
		v.cause = mirror.CauseView
	}
	isQueued := n.queued && !isSecond && !resized
	isCounted := v.cause == mirror.CauseUnsafeView && n.lack == LackVisitors && !resized
	published := v.Anonymous && !n.public // it may have been refused while only users got it
	n.public = n.public || v.Anonymous
	switch {
	case v.Copy == Current && !v.Changed, isQueued, isCounted, now.Before(n.restsUntil) && !published:
	case needs == never:
		n.lack = LackToken
	case now.Before(s.ban.pausesUntil):
		n.lack = LackBanned
	case len(s.queue) >= mostQueued:
		n.lack = LackAllowance
	case v.Copy != Current || n.changes.admit(now):
		if n.lack, n.queued, n.size = "", true, v.Size; v.cause == mirror.CauseUnsafeView {
			n.lack = LackVisitors
		}
		s.queue = append(s.queue, v)
		begin, s.working = !s.working, true
	}
	return begin
}

// Work makes the visits that are queued, until none is left.
func (s *Stranger) Work() {
	for v := s.next(); v != nil; v = s.next() {
		claim := s.Claim(v.cause)
		if claim.Claim.Visitor = v.Visitor; v.Copy == Missing {
			claim.Size = v.Size
		}
		if grant := v.Claim(claim); grant != mirror.Granted {
			s.forgo(v, grant)
			continue
		}
		result := v.Run(mirror.Errand{Seen: s.seenFor(v), Size: v.Size}, v.Copy == Current)
		s.finish(v, result)
		s.judgeBan(v, result)
	}
}

// Claim returns the errand that asks for one visit, and brings the [Ledger] what this node has earned.
func (s *Stranger) Claim(cause mirror.Cause) mirror.Errand {
	s.mu.Lock()
	defer s.mu.Unlock()
	claim := mirror.Claim{Cause: cause, Earned: s.earned}
	s.earned = 0
	return mirror.Errand{Task: mirror.TaskClaim, Claim: claim}
}

// forgo follows a claim that was not granted.
func (s *Stranger) forgo(v *View, grant mirror.Grant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.urls.of(v.URL)
	switch n.queued = false; grant {
	case mirror.NeedsVisitors:
		n.lack = LackVisitors
	case mirror.NeedsAllowance:
		n.lack = LackAllowance
	default:
		n.lack = LackFailed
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
		n.queued, n.lack = false, LackBanned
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
		s.earned += price
	case Refused, Doubtful:
		n.lack, n.restsUntil, n.public = LackRefused, time.Now().Add(restAfterRefusal), v.Anonymous
	case Limited, Failed:
		n.lack, n.restsUntil, n.failures = LackFailed, time.Now().Add(restAfterFailure<<n.failures), min(n.failures+1, 6)
	}
}

// Doubts reports whether a visitor's refusal or redirect is to be checked now. Some visitors always get
// one, and each check of a copy costs a call. The pause is short, because any node may store the page meanwhile.
func (s *Stranger) Doubts(url uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.of(url), time.Now()
	if now.Before(n.doubtedUntil) {
		return false
	}
	n.doubtedUntil = now.Add(restAfterFailure)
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
