package stranger

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A site answers each visit alike. Its front page has a current copy.
type site struct {
	Stranger
	result      Result
	calls, size int
	copy        Copy
	unlinked    bool    // otherwise the page from which a visitor comes links to the URL
	ledger      *Ledger // nil: it gets one of its own
}

func (*site) Page(string) *View         { return &View{Copy: Current} }
func (*site) SharedLinks(string) *Links { return nil }

// Links takes the target of a page for its only link.
func (*site) Links(target string) *Links {
	return LinksOf("/", strings.NewReader(`<a href="`+target+`">`))
}

// view reports whether a view of a visitor without cookies has caused a call.
func (s *site) view(url, visitor int, query string) bool {
	before := s.calls
	s.Earn()
	if s.ledger == nil {
		s.ledger = new(Ledger)
	}
	v := &View{URL: uint64(url), Visitor: visitor, Changed: s.size > 0, Target: fmt.Sprint("/", url, query), Anonymous: true, Copy: s.copy, Size: s.size, Site: s}
	if !s.unlinked {
		v.Referer = v.Target
	}
	v.Claim = func(e mirror.Command) mirror.Grant { return s.ledger.Grant(fmt.Sprint(url), e.Claim) }
	v.Run = func(e mirror.Command, _ bool) Result {
		if e.Task == mirror.TaskFetch {
			s.calls++
		}
		return s.result
	}
	if s.Note(v) {
		s.Work()
	}
	return s.calls > before
}

func TestACrawlerThatFollowsLinksCostsATenthAndLeavesVisitsForAnEdit(t *testing.T) {
	const views = 20_000
	var s site
	for url := range views {
		s.view(url, 1, "")
	}
	if most := (forViews + views) / price; s.calls > most || s.calls < views/price {
		t.Errorf("%d calls, want nearly %d", s.calls, most)
	}
	if notes := len(s.urls.young) + len(s.urls.old); notes > 2*maxNotes {
		t.Errorf("%d notes", notes)
	}
	s.copy = Invalidated
	for url := range 20 {
		if !s.view(-1-url, 1, "?id=1") {
			t.Fatalf("edit %d causes no visit", url)
		}
	}
}

func TestAPageThatAlwaysChangesIsSeldomVisited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{copy: Current}
		for i := range 3600 {
			s.size = 1000 + 100*(i%7)
			s.view(1, 1, "")
			time.Sleep(time.Second)
		}
		if s.calls < 6 || s.calls > 12+promptChanges {
			t.Errorf("%d calls in an hour", s.calls)
		}
	})
}

func TestAURLWithoutALinkNeedsThreeAddresses(t *testing.T) {
	s := site{unlinked: true}
	for i, visitor := range []int{1, 1, 2, 2, 1, 3} {
		if visited := s.view(1, visitor, ""); visited != (visitor == 3) {
			t.Errorf("view %d: visited: %t", i, visited)
		}
	}
	const token = "/9f86d081884c7d659a2feaa0c55ad015"
	for visitor := 1; visitor < 9; visitor++ {
		if s.view(2, visitor, token) || s.Lack(2) != LackToken {
			t.Fatalf("visitor %d has had a token repeated, or the reason is %q", visitor, s.Lack(2))
		}
	}
	if s.unlinked = false; !s.view(2, 1, token) {
		t.Error("a link on a public page causes no visit")
	}
}

func TestAllNodesHaveOneAllowanceAndOneCountOfVisitors(t *testing.T) {
	ledger := new(Ledger)
	a, b, c := &site{ledger: ledger, unlinked: true}, &site{ledger: ledger, unlinked: true}, &site{ledger: ledger, unlinked: true}
	if a.view(-1, 1, "") || b.view(-1, 1, "") || b.view(-1, 0, "") || b.view(-1, 2, "") {
		t.Error("two visitors at two nodes cause a visit")
	}
	if !c.view(-1, 3, "") {
		t.Error("three visitors at three nodes cause no visit")
	}
	a.unlinked, b.unlinked, c.unlinked = false, false, false
	const views = 3000
	for url := range views {
		[]*site{a, b, c}[url%3].view(url, 1, "")
	}
	if calls, most := a.calls+b.calls+c.calls, (forViews+views)/price; calls > most || calls < most-3 {
		t.Errorf("%d calls, want %d", calls, most)
	}
}

func TestAStrangerThatAloneGets5xxPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{result: Unavailable}
		if s.view(0, 1, ""); s.Banned() {
			t.Error("the start of an outage counts as a ban")
		}
		for url := range 9 {
			time.Sleep(time.Second)
			s.view(1+url, 1, "")
		}
		if !s.Banned() || s.calls != 2 {
			t.Errorf("%d calls, paused: %t", s.calls, s.Banned())
		}
	})
}

func TestABannedStrangerPausesAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := site{result: Doubtful}
		for url := range 3600 {
			s.view(url, 1, "")
			time.Sleep(time.Second)
		}
		if !s.Banned() || s.calls > 15 {
			t.Errorf("%d calls in an hour, banned: %t", s.calls, s.Banned())
		}
		time.Sleep(longestPause)
		if s.result = Fetched; !s.view(0, 1, "") || s.Banned() {
			t.Error("the ban has not ended")
		}
	})
}
