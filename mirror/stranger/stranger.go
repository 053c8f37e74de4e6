// Package stranger decides when a node fetches a URL of a web site once more, as a stranger, to have it in an outage.
//
// The stranger is a polite crawler: it fetches only what the site has published, and what robots.txt allows (published.go).
// Only visitors cause visits, so an idle site gets none. Visits are made one at a time, and paid for
// from an allowance that the visitors' own calls refill. Each node has a [Stranger], and all claim their visits
// from one [Ledger]. The package does no I/O: each view brings the [Access] that makes its lookups.
// See [mirror.Options.AppendStranger] for what a stranger sends.
package stranger

import (
	"cmp"
	"sync"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

const (
	// After a visit that has brought no copy, a URL rests this long.
	restAfterFailure, restAfterRefusal = 10 * time.Second, 10 * time.Minute
	// If the origin limits the stranger, all visits pause this long.
	firstPause, longestPause = 10 * time.Second, time.Hour
	// maxViews bounds the queue, the views that wait to join it, and the copies whose links are unread.
	maxViews = 2000
)

// retryAfter is when a view is judged again if its URL was not published. The page that names it may not have had its visit yet.
var retryAfter = [...]time.Duration{time.Second, 9 * time.Second}

// A Stranger belongs to one mirror of one node. Its zero value is ready, and it is safe for concurrent use.
type Stranger struct {
	mu      sync.Mutex // protects the fields below
	urls    notes[note]
	sources notes[string] // for each link, the target of a public copy that had it
	unread  map[uint64]*View
	earned  int // see [mirror.Claim.Earned]
	queue   []*View
	waiting int // see [Stranger.postpone]
	working bool
	down    bool // see [Stranger.FailsToo]

	pause       time.Duration // 0: the origin does not limit the stranger
	pausesUntil time.Time
	failedAt    time.Time // when the visits began to get 5xx; zero: the last has not
}

// Earn counts a visitor's call that the origin has answered without failing.
func (s *Stranger) Earn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.earned, s.down = min(s.earned+1, forChanges), false
}

// Note queues a visit if one may be due. If it returns true, the caller must have [Stranger.Work] called.
func (s *Stranger) Note(v *View) (begin bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.of(v.URL), time.Now()
	if v.noted.IsZero() {
		v.noted = now
	}
	switch {
	case n.ignores(v, now), v.isSuspect() && !s.admit(n, v, now):
	case now.Before(s.pausesUntil):
		n.lack = LackBanned
	case len(s.queue) >= maxViews:
		n.lack = LackAllowance
	default:
		n.queued, s.queue = v.gist(), append(s.queue, v)
		begin, s.working = !s.working, true
	}
	return begin
}

// Absorbs reports whether a visitor's view needs no [Stranger.Note], because it tells nothing new, or because a view of the same gist
// waits for its visit. That one then takes over what this visitor has got. Absorbs keeps nothing of v, and reads neither
// its Access nor its Target, so the caller need not make them for the many views that cause no visit of their own.
func (s *Stranger) Absorbs(v *View) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.young[v.URL], time.Now()
	if n == nil {
		return false
	}
	if n.ignores(v, now) {
		return true
	}
	awaited := n.backoffOf(v).awaited
	if !v.isSuspect() || awaited == nil || awaited.gist() != v.gist() || s.waitOf(n, v, now) <= 0 {
		return false
	}
	awaited.Got, awaited.Copy, awaited.Differs, awaited.Covered = v.Got, v.Copy, v.Differs, v.Covered
	awaited.noted, awaited.retries = now, 0
	return true
}

// waitOf returns how long a suspicion must wait for its visit.
func (s *Stranger) waitOf(n *note, v *View, now time.Time) time.Duration {
	wait := s.pausesUntil.Sub(now)
	if v.Rumour != Strong && (v.Copy == Current || v.Rumour == Weak) {
		wait = max(wait, n.backoffOf(v).next().Sub(now))
	}
	if n.lack == LackFailed {
		wait = max(wait, n.restsUntil.Sub(now))
	}
	return wait
}

// admit reports whether a suspicion may cause a visit now. If not, it does so later, since it may be the last view before an outage.
func (s *Stranger) admit(n *note, v *View, now time.Time) bool {
	b, wait := n.backoffOf(v), s.waitOf(n, v, now)
	latest := func() *View {
		b := s.urls.of(v.URL).backoffOf(v) // the note may have moved
		due := cmp.Or(b.awaited, v)
		b.awaited = nil
		return due
	}
	switch {
	case wait <= 0:
		b.take(now)
	case b.awaited != nil || s.postpone(wait, latest):
		v.overdue, b.awaited = true, v
	}
	return wait <= 0
}

// postpone notes a view once more after a time, and reports whether it had room for that. Both it and due run under the lock.
func (s *Stranger) postpone(wait time.Duration, due func() *View) bool {
	if s.waiting >= maxViews {
		return false
	}
	s.waiting++
	time.AfterFunc(wait, func() {
		s.mu.Lock()
		s.waiting--
		v := due()
		s.mu.Unlock()
		v.Note(v)
	})
	return true
}

// Work makes the visits that are queued, until none is left.
func (s *Stranger) Work() {
	for v := s.next(); v != nil; v = s.next() {
		s.follow(v)
	}
}

func (s *Stranger) next() *View {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.queue) > 0 {
		v, now := s.queue[0], time.Now()
		n := s.urls.of(v.URL)
		switch s.queue, n.queued = s.queue[1:], 0; {
		case now.Before(s.pausesUntil):
			if n.lack = LackBanned; v.isSuspect() {
				s.admit(n, v, now)
			}
		case !n.rests(v, now): // a visit may have ended since the view
			return v
		}
	}
	s.queue, s.working = nil, false
	return nil
}

// follow does what a view from the queue calls for.
func (s *Stranger) follow(v *View) {
	v.Locate(v)
	switch {
	case v.Rumour != Viewed && v.Copy == Missing && !v.Shared:
		if v.Rumour == Strong || v.Blind {
			v.Verify()
		}
		return
	case v.Covered && !v.Changed:
		return
	case v.Copy == Current && !v.isSuspect():
		s.NotePublic(v)
		s.setLack(v, "")
		return
	}
	if lack := s.objection(v); lack != "" {
		s.forgo(v, lack)
	} else if s.visit(v) == Refused && (v.Rumour != Viewed || v.Shared && !v.Got.ComparesVersions()) { // other data is no refusal
		v.Verify()
	}
}

// forgo follows a view whose URL the stranger must not fetch. A copy that it cannot check any more goes at the first suspicion.
func (s *Stranger) forgo(v *View, lack string) {
	if v.Rumour != Viewed && lack == LackRobots { // an outage may have begun since, and most pages outlive a write
		return
	}
	if v.Copy != Missing && (v.isSuspect() || lack == LackDisallowed) {
		v.Run(mirror.Command{Task: mirror.TaskGone}, true)
	}
	if v.Rumour != Viewed {
		v.Verify()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.urls.of(v.URL)
	n.lack, n.unproven, n.unprovenUntil = lack, v.gist(), time.Now().Add(restAfterFailure)
	mayHaveOvertaken := lack == LackLink && (v.Kind != Page || v.Referer != "")
	if (mayHaveOvertaken || lack == LackRobots) && v.retries < len(retryAfter) {
		s.postpone(retryAfter[v.retries], func() *View { return v })
		v.retries++
	}
}

// Confirms reports whether the stranger still gets a URL that has a public copy. It is false if the stranger cannot find out now.
func (s *Stranger) Confirms(v *View) bool {
	v.Rumour = Strong
	v.Locate(v)
	return (v.Copy != Missing || v.Shared) && !s.isPausing() && s.objection(v) == "" && s.visit(v) == Fetched
}

// renew visits a URL that nobody has viewed, unless it has a current copy or rests.
func (s *Stranger) renew(v *View) {
	s.mu.Lock()
	rests := time.Now().Before(s.urls.peek(v.URL).restsUntil)
	s.mu.Unlock()
	if v.Copy != Current && !rests && !s.isPausing() {
		s.visit(v)
	}
}

// visit fetches the URL of a view if the [Ledger] allows it.
func (s *Stranger) visit(v *View) Result {
	paid := !v.Kind.IsFile() || !v.named // a page is of no use without its files, and it may have hundreds
	if paid && !s.claim(v) {
		return Failed
	}
	command, began := v.Got, time.Now()
	command.Via = v.Via
	result := v.Run(command, v.Copy == Current || v.Rumour != Viewed)
	if result == Fetched || result == Found {
		s.NotePublic(v)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, now := s.urls.of(v.URL), time.Now()
	n.lack, n.restsUntil = "", time.Time{}
	switch result {
	case Fetched:
		n.doubtedUntil, n.failures, n.fetchedAt, s.pause = time.Time{}, 0, began, 0
	case Found:
		if paid {
			s.earned += price
		}
	case Refused:
		n.lack, n.restsUntil, n.public = LackRefused, now.Add(restAfterRefusal), !v.Got.Cookie && v.Rumour == Viewed
	case Limited, Unavailable, Failed:
		n.lack, n.restsUntil, n.failures = LackFailed, now.Add(restAfterFailure<<n.failures), min(n.failures+1, 6)
	}
	s.heedLimit(v, result, now)
	return result
}

func (s *Stranger) claim(v *View) bool {
	s.mu.Lock()
	claim := mirror.Command{Task: mirror.TaskClaim, Claim: mirror.Claim{Cause: v.cause(), Earned: s.earned}}
	s.earned = 0
	s.mu.Unlock()
	if v.Copy == Missing {
		claim.Size = v.Got.Size
	}
	switch v.Claim(claim) {
	case mirror.Granted:
		return true
	case mirror.NeedsAllowance:
		s.setLack(v, LackAllowance)
	default:
		s.setLack(v, LackFailed)
	}
	return false
}

// heedLimit pauses all visits if the origin limits the stranger. A refusal is no such sign: nothing tells
// a ban from a site that was closed to outsiders, so each refusal ends its copy.
func (s *Stranger) heedLimit(v *View, result Result, now time.Time) {
	// An outage would have failed this visitor too, who has come after the first 5xx.
	failsOnlyStranger := result == Unavailable && !s.failedAt.IsZero() && v.noted.After(s.failedAt)
	if result != Unavailable {
		s.failedAt = time.Time{}
	} else if s.failedAt.IsZero() {
		s.failedAt = now
	}
	if result == Limited || failsOnlyStranger {
		s.pause = min(max(2*s.pause, firstPause), longestPause)
		s.pausesUntil = now.Add(s.pause)
	}
}

// Banned reports whether the origin limits the stranger, and not the visitors.
func (s *Stranger) Banned() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pause > 0
}

func (s *Stranger) isPausing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.pausesUntil)
}

// Doubts reports whether a visitor's refusal or redirect is the first of its URL for some time. Some visitors always get
// one, so a further one is only a [Weak] rumour. The time is short, because any node may store the page meanwhile.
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

func (s *Stranger) setLack(v *View, lack string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.urls.of(v.URL).lack = lack
}

// These are the results of [Stranger.Lack]. They advise no rule: its path would also cover the URLs that act, such as
// the editor of a wiki, and the pages that the origin keeps from strangers.
const (
	LackSecret     = "the URL has a signature or a secret parameter, so the node does not fetch it as a stranger"
	LackLink       = "no public page links to the URL without nofollow, and no sitemap has it, so the node does not fetch it as a stranger"
	LackDisallowed = "robots.txt disallows the URL, so the node does not fetch it as a stranger"
	LackRobots     = "the node could not read robots.txt, so it fetches nothing as a stranger"
	LackAllowance  = "the stranger has used up its allowance, and adds only a tenth to the origin's calls"
	LackRefused    = "a stranger does not get this page"
	LackFailed     = "the stranger's fetch has failed, or the page has more than 2 MiB"
	LackBanned     = "the origin limits the node's stranger, although visitors get its pages"
)
