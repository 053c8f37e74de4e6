// Package stranger decides when a node fetches a URL of a web site once more, as a stranger, to have it in an outage.
//
// Only views cause visits, so an idle site gets none, and [needOf] says which views suffice. Visits are made one at a time, and paid for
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

// A Stranger belongs to one mirror of one node. Its zero value is ready, and it is safe for concurrent use.
type Stranger struct {
	mu      sync.Mutex // protects the fields below
	urls    notes[note]
	earned  int // see [mirror.Claim.Earned]
	queue   []*View
	working bool
	down    bool // see [Stranger.FailsToo]
	ban     ban
}

// Earn counts a visitor's call that the origin has answered without failing.
func (s *Stranger) Earn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.earned, s.down = min(s.earned+1, forChanges), false
}

// Note queues a visit if one may be due. If it returns true, the caller must have [Stranger.Work] called.
func (s *Stranger) Note(v *View) (begin bool) {
	v.judge()
	referer := digest(v.Referer)
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.of(v.URL), v.noted
	if v.seen() > 0 && v.needs == oneView {
		s.ban.publicPage, s.ban.publicAt = v, now
	}
	ignored := n.ignores(v, referer)
	if n.public = n.public || v.Anonymous; v.needs != oneView {
		n.visitors.add(v.Visitor)
	}
	switch {
	case ignored:
	case v.needs == never:
		n.lack = LackSecret
	case now.Before(s.ban.pausesUntil):
		n.lack = LackBanned
	case len(s.queue) >= allowanceFor(v.cause())/price:
		n.lack = LackAllowance
	case v.Copy != Current || n.changes.admit(now):
		n.lack, n.queued, n.size, n.referer = lackOf(v.needs), true, v.Size, referer
		s.queue = append(s.queue, v)
		begin, s.working = !s.working, true
	}
	return begin
}

// Ignores reports whether a user's view could lead to no visit, which holds for nearly all of them. That needs neither its Site nor a [Stranger.Note].
func (s *Stranger) Ignores(v *View) bool {
	v.judge()
	referer := digest(v.Referer)
	s.mu.Lock()
	defer s.mu.Unlock()
	return !v.Anonymous && s.urls.of(v.URL).ignores(v, referer)
}

// Work makes the visits that are queued, until none is left.
func (s *Stranger) Work() {
	for v := s.next(); v != nil; v = s.next() {
		if v.needs != oneView && s.isLinked(v) {
			v.needs = oneView
		}
		s.visit(v)
	}
}

// renew visits a page that nobody has viewed, unless it has a current copy or rests.
func (s *Stranger) renew(page *View) {
	s.mu.Lock()
	rests := time.Now().Before(s.urls.peek(page.URL).restsUntil)
	s.mu.Unlock()
	if page.Copy != Current && !rests {
		page.needs = oneView
		s.visit(page)
	}
}

// visit fetches the URL of a view if the [Ledger] allows it.
func (s *Stranger) visit(v *View) {
	s.mu.Lock()
	claim := mirror.Command{Task: mirror.TaskClaim, Claim: mirror.Claim{Cause: v.cause(), Earned: s.earned}}
	s.earned = 0
	s.mu.Unlock()
	if v.needs == twoVisitors || v.needs == threeAddresses {
		claim.Claim.Visitor, claim.Claim.Needs = v.Visitor, int(v.needs)
	}
	if v.Copy == Missing {
		claim.Size = v.Size
	}
	if grant := v.Claim(claim); grant != mirror.Granted {
		s.forgo(v, grant)
		return
	}
	command := v.Command()
	command.Seen = s.seenFor(v)
	result := v.Run(command, v.Copy == Current)
	s.finish(v, result)
	s.judgeBan(v, result)
}

// forgo follows a claim that was not granted.
func (s *Stranger) forgo(v *View, grant mirror.Grant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.urls.of(v.URL)
	switch n.queued = false; grant {
	case mirror.NeedsVisitors:
		n.lack, n.unsafeUntil = lackOf(v.needs), time.Now().Add(restAfterFailure)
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
	if v.seen() > 0 && v.noted.After(s.ban.publicAt) { // it has only now shown that it may be fetched
		s.ban.publicPage, s.ban.publicAt = v, v.noted
	}
	switch result {
	case Fetched:
		n.doubtedUntil, n.failures = time.Time{}, 0
	case Found:
		s.earned += price
	case Refused, Doubtful:
		n.lack, n.restsUntil, n.public = LackRefused, time.Now().Add(restAfterRefusal), v.Anonymous
	case Limited, Unavailable, Failed:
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
	LackSecret    = "the URL has a signature or a secret parameter, so the node does not fetch it as a stranger"
	LackToken     = "no public page links to the URL, and a part of it looks like a token, so the node does not fetch it as a stranger"
	LackAddresses = "no public page links to the URL, so the node fetches it as a stranger only after views from three addresses"
	LackVisitors  = "no public page shows the file, so the node fetches it as a stranger only after a second visitor"
	LackAllowance = "the stranger has used up its allowance, and adds only a tenth to the origin's calls"
	LackRefused   = "a stranger does not get this page"
	LackFailed    = "the stranger's fetch has failed, or the page has more than 2 MiB"
	LackBanned    = "the origin refuses or limits the node's stranger, although visitors get its pages"
)

func lackOf(unmet need) string {
	return [...]string{twoVisitors: LackVisitors, threeAddresses: LackAddresses, onlyLink: LackToken, never: LackSecret}[unmet]
}
