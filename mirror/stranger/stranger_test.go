package stranger

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// A site answers each visit alike. It has no robots.txt, and its other pages have current copies.
type site struct {
	Stranger
	result Result
	like   View    // what the views have in common
	ledger *Ledger // nil: it gets one of its own
	hidden bool    // no page has a link

	mu    sync.Mutex // a view that has waited comes from a timer
	calls int
	last  mirror.Command // of the last call
}

// A page is the access to one target. It takes that for its only link, without the last byte.
type page struct {
	*site
	target string
}

func (p page) Page(target string) *View {
	return &View{Access: page{p.site, target}, Target: target, Copy: Current}
}

func (p page) Guide(target string) *View { return p.Page(target) }

func (p page) Links() []*Links {
	if p.hidden || p.target == "" {
		return []*Links{{}}
	}
	return []*Links{linksOfPage("/", `<a href="`+p.target[:len(p.target)-1]+`">`)}
}

func (page) Locate(*View) {}
func (page) Verify()      {}

func (p page) Claim(e mirror.Command) mirror.Grant { return p.ledger.Grant(e.Claim) }

func (p page) Run(e mirror.Command, _ bool) Result {
	p.site.mu.Lock()
	defer p.site.mu.Unlock()
	if e.Task == mirror.TaskFetch {
		p.calls, p.last = p.calls+1, e
	}
	return p.result
}

func (p page) Note(v *View) {
	if p.Stranger.Note(v) {
		p.Work()
	}
}

func (s *site) visits() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls
}

// view reports whether a view has caused a call at once.
func (s *site) view(url int) bool {
	before, v := s.visits(), s.like
	if s.Earn(); s.ledger == nil {
		s.ledger = new(Ledger)
	}
	v.URL, v.Target = uint64(url), fmt.Sprint("/", url)
	v.Access, v.Referer = page{s, v.Target}, v.Target+"x"
	if !s.Absorbs(&v) {
		v.Note(&v)
	}
	return s.visits() > before
}

func TestACrawlerThatFollowsLinksCostsATenthAndLeavesVisitsForAnEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const views = 20_000
		var s site
		for url := range views {
			s.view(url)
		}
		if most := (forViews + views) / price; s.calls > most || s.calls < views/price {
			t.Errorf("%d calls, want nearly %d", s.calls, most)
		}
		if notes := len(s.urls.young) + len(s.urls.old); notes > 2*maxNotes || len(s.unread) > maxViews {
			t.Errorf("%d notes, and %d unread copies", notes, len(s.unread))
		}
		s.like.Copy = Invalidated
		for url := range 20 {
			if !s.view(-1 - url) {
				t.Fatalf("edit %d causes no visit", url)
			}
		}
	})
}

func TestTheAllowanceSufficesForTheFilesOfAPageAndForAQuietSite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s site
		for url := range 1000 {
			s.view(url)
		}
		s.like.Kind = File
		for url := range 1000 {
			if !s.view(1000 + url) {
				t.Fatalf("file %d has no copy", url)
			}
		}
		s.like.Kind = Page
		for url := range 1000 {
			if time.Sleep(10 * time.Second); !s.view(2000 + url) {
				t.Fatalf("page %d has no copy", url)
			}
		}
	})
}

func TestScriptsThatAClientMakesUpArePaidFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const views = 2000
		s := site{hidden: true, like: View{Kind: Code}}
		for url := range views {
			s.view(url)
		}
		if most := (forViews + views) / price; s.calls > most || s.calls < most-1 {
			t.Errorf("%d calls, want %d", s.calls, most)
		}
	})
}

func TestAPageThatAlwaysChangesIsSeldomVisitedButAlsoAfterItsLastView(t *testing.T) {
	for _, like := range []View{{Copy: Current, Changed: true}, {Copy: Current, Differs: true}, {Copy: Current, Rumour: Weak}} {
		synctest.Test(t, func(t *testing.T) {
			s := site{like: like}
			for range 3600 {
				s.view(1)
				time.Sleep(time.Second)
			}
			calls := s.visits()
			if calls < 6 || calls > 12+promptVisits {
				t.Errorf("%+v: %d calls in an hour", like, calls)
			}
			if time.Sleep(24 * time.Hour); s.visits() != calls+1 {
				t.Errorf("%+v: %d calls after the last view", like, s.visits()-calls)
			}
		})
	}
}

func TestAVisitThatWaitsTakesWhatTheLastVisitorHasGot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{like: View{Copy: Current, Differs: true}}
		for s.view(1) {
		}
		for sum := range 5 {
			s.like.Got.Sum = 100 + sum
			s.view(1)
		}
		before, alike := s.visits(), View{URL: 1, Referer: "/1x", Copy: Current, Differs: true, Got: mirror.Command{Sum: 7}}
		otherURL, otherPage, otherVisitor, changed := alike, alike, alike, alike
		otherURL.URL, otherPage.Referer, otherVisitor.Got.Cookie, changed.Changed = 2, "/b", true, true
		for _, v := range []View{otherURL, otherPage, otherVisitor, changed} {
			if s.Absorbs(&v) {
				t.Errorf("the view that waits stands for %+v", v)
			}
		}
		if !s.Absorbs(&alike) {
			t.Error("a view of the same gist needs a note of its own")
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		if s.visits() != before+1 || s.last.Sum != 7 {
			t.Errorf("%d further visits, the last with %+v", s.visits()-before, s.last)
		}
		if s.Absorbs(&alike) {
			t.Error("a view is absorbed although none waits")
		}
	})
}

func TestTokensInAPageDelayNoLargerChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{like: View{Copy: Current, Differs: true}}
		for url := range 5000 {
			s.view(url % 500)
		}
		if s.like.Changed = true; !s.view(1) {
			t.Error("the change has to wait")
		}
	})
}

func TestAViewThatOvertakesItsPageIsJudgedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{hidden: true}
		if s.view(1) || s.Lack(1) != LackLink {
			t.Fatalf("a URL without a link was fetched, or the reason is %q", s.Lack(1))
		}
		s.Stranger.mu.Lock()
		s.hidden = false
		s.Stranger.mu.Unlock()
		if time.Sleep(time.Minute); s.visits() != 1 || s.Lack(1) != "" {
			t.Errorf("%d calls, and the reason %q", s.visits(), s.Lack(1))
		}
	})
}

func TestAllNodesHaveOneAllowance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ledger := new(Ledger)
		a, b, c := &site{ledger: ledger}, &site{ledger: ledger}, &site{ledger: ledger}
		const views = 3000
		for url := range views {
			[]*site{a, b, c}[url%3].view(url)
		}
		if calls, most := a.calls+b.calls+c.calls, (forViews+views)/price; calls > most || calls < most-3 {
			t.Errorf("%d calls, want %d", calls, most)
		}
	})
}

func TestAStrangerThatAloneGets5xxPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{result: Unavailable}
		if s.view(0); s.Banned() {
			t.Error("the start of an outage counts as a ban")
		}
		for url := range 9 {
			time.Sleep(time.Second)
			s.view(1 + url)
		}
		if !s.Banned() || s.calls != 2 {
			t.Errorf("%d calls, paused: %t", s.calls, s.Banned())
		}
	})
}

func TestALimitedStrangerPausesAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{result: Limited}
		for url := range 3600 {
			s.view(url)
			time.Sleep(time.Second)
		}
		if !s.Banned() || s.calls > 15 {
			t.Errorf("%d calls in an hour, banned: %t", s.calls, s.Banned())
		}
		time.Sleep(longestPause)
		if s.result = Fetched; !s.view(0) || s.Banned() {
			t.Error("the ban has not ended")
		}
	})
}
