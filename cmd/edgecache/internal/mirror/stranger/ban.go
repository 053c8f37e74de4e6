package stranger

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A visitor without cookies may get a page that the stranger does not. Either only some addresses may see that
// page, and its copy must go. Or the origin has banned the stranger, and all copies must stay.
// Another page tells which: if the stranger still gets that, there is no ban.

const (
	firstPause, longestPause = 10 * time.Second, time.Hour
	// Without another page to try, this many refused ones are a ban.
	bannedAfter = 3
	maxRefused  = 64
	// A visitor without cookies shows for this long that the site is public, and a fetched page that there is no ban.
	publicPageLasts, clearanceLasts = 10 * time.Minute, 10 * time.Second
)

type ban struct {
	pause               time.Duration // 0: there is no ban
	pausesUntil         time.Time
	publicPage          *View // the last page that a visitor without cookies has got; nil: none
	publicAt, clearedAt time.Time

	// Only [Stranger.Work] uses these.
	controls []*View   // the two shortest URLs that the stranger has got, which are the least likely to be restricted
	refused  []*View   // those of which it is not known yet whether only they are refused
	failedAt time.Time // when the visits began to get 5xx; zero: the last has not
}

// Banned reports whether the origin refuses or limits the stranger, and not the visitors.
func (s *Stranger) Banned() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ban.pause > 0
}

// seenFor returns [mirror.Command.Seen] for a visit. On many sites only a visitor's first page comes
// without cookies, so that page stands for all others: no copy goes until it has been tried.
func (s *Stranger) seenFor(v *View) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := &s.ban
	isWorthACall := v.Copy != Missing || time.Since(b.clearedAt) >= clearanceLasts // most of those are users' private pages
	if b.pause > 0 || isWorthACall && time.Since(b.publicAt) < publicPageLasts {
		return max(v.seen(), 1)
	}
	return v.seen()
}

// judgeBan follows each visit.
func (s *Stranger) judgeBan(v *View, result Result) {
	b, same := &s.ban, func(other *View) bool { return other.URL == v.URL }
	// An outage would have failed this visitor too, who has come after the first 5xx.
	failsOnlyStranger := result == Unavailable && !b.failedAt.IsZero() && v.noted.After(b.failedAt)
	if result != Unavailable {
		b.failedAt = time.Time{}
	} else if b.failedAt.IsZero() {
		b.failedAt = time.Now()
	}
	switch {
	case result == Limited, failsOnlyStranger:
		s.pause()
		return
	case result == Failed, result == Unavailable, v.Kind != Page && result != Doubtful:
		return
	}
	b.controls, b.refused = slices.DeleteFunc(b.controls, same), slices.DeleteFunc(b.refused, same)
	switch result {
	case Fetched, Found:
		b.controls = append(b.controls, v)
		slices.SortStableFunc(b.controls, func(a, b *View) int { return len(a.Target) - len(b.Target) })
		if b.controls = b.controls[:min(len(b.controls), 2)]; result == Fetched {
			s.clearBan()
		}
	case Doubtful:
		b.refused = append(b.refused[max(len(b.refused)+1-maxRefused, 0):], v)
		s.tryControls(v)
	}
}

// tryControls follows the refusal of a view. If all pages are refused, the site may also have begun to demand a login.
// The public page is then its form, which the stranger gets.
func (s *Stranger) tryControls(refused *View) {
	s.mu.Lock()
	controls, publicPage := s.ban.controls, s.ban.publicPage
	s.mu.Unlock()
	if publicPage != nil && publicPage.URL != refused.URL && !slices.ContainsFunc(controls, func(v *View) bool { return v.URL == publicPage.URL }) {
		controls = append([]*View{publicPage}, controls...)
	}
	banned := len(s.ban.refused) >= bannedAfter
	if len(controls) == 0 && !refused.Anonymous && !s.Banned() { // nothing speaks for a ban
		refused.Run(mirror.Command{Task: mirror.TaskGone}, true)
		return
	}
	for _, control := range controls {
		switch s.revisit(control, max(control.seen(), 1)) {
		case Fetched:
			s.clearBan()
			return
		case Doubtful, Limited:
			banned = true
		}
	}
	if banned {
		s.pause()
	}
}

// clearBan follows the proof that there is no ban. A page that was refused during a ban gets another visit.
func (s *Stranger) clearBan() {
	s.mu.Lock()
	wasBanned := s.ban.pause > 0
	s.ban.pause, s.ban.clearedAt = 0, time.Now()
	s.mu.Unlock()
	for _, v := range s.ban.refused {
		if wasBanned {
			s.finish(v, s.revisit(v, 0))
		} else {
			v.Run(mirror.Command{Task: mirror.TaskGone}, true)
		}
	}
	s.ban.refused = nil
}

func (s *Stranger) revisit(v *View, seen int) Result {
	s.mu.Lock()
	s.earned -= price
	s.mu.Unlock()
	return v.Run(mirror.Command{Seen: seen}, true)
}

func (s *Stranger) pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ban.pause = min(max(2*s.ban.pause, firstPause), longestPause)
	s.ban.pausesUntil = time.Now().Add(s.ban.pause)
	for _, v := range s.ban.refused {
		n := s.urls.of(v.URL)
		n.lack, n.restsUntil = LackBanned, s.ban.pausesUntil
	}
}
