package stranger

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
)

// A site answers each visit alike.
type site struct {
	Stranger
	result      Result
	calls, size int
	copy        Copy
	ledger      *Ledger // nil: it gets one of its own
}

// view reports whether a view of a visitor without cookies has caused a call.
func (s *site) view(url, visitor int, query string) bool {
	before := s.calls
	s.Earn()
	if s.ledger == nil {
		s.ledger = new(Ledger)
	}
	claim := func(e mirror.Errand) mirror.Grant { return s.ledger.Grant(fmt.Sprint(url), e.Claim) }
	if s.Note(&View{URL: uint64(url), Visitor: visitor, Claim: claim, Changed: s.size > 0, Target: fmt.Sprint("/", url, query), Anonymous: true, Copy: s.copy, Size: s.size, Run: func(e mirror.Errand, _ bool) Result {
		if e.Task == mirror.TaskFetch {
			s.calls++
		}
		return s.result
	}}) {
		s.Work()
	}
	return s.calls > before
}

func TestACrawlerCostsATenthAndLeavesVisitsForOthers(t *testing.T) {
	const views = 50_000
	var s site
	for url := range views {
		s.view(url, 1, "")
	}
	if most := (forFirstViews + views) / price; s.calls > most || s.calls < views/price {
		t.Errorf("%d calls, want nearly %d", s.calls, most)
	}
	if notes := len(s.urls.young) + len(s.urls.old); notes > 2*mostNotes {
		t.Errorf("%d notes", notes)
	}
	for url := views; url < views+20; url++ {
		if !s.view(url, 2, "") && (s.Lack(uint64(url)) != LackAllowance || !s.view(url, 3, "")) {
			t.Fatalf("two views cause no visit: %q", s.Lack(uint64(url)))
		}
	}
}

func TestTwoCrawlersLeaveVisitsForAnEdit(t *testing.T) {
	var s site
	for i := range 4000 {
		s.view(i/2, 1+i%2, "")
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

func TestAQueryNeedsASecondVisitor(t *testing.T) {
	var s site
	for i, visitor := range []int{1, 1, 2} {
		if visited := s.view(1, visitor, "?id=1"); visited != (visitor == 2) {
			t.Errorf("view %d: visited: %t", i, visited)
		}
	}
}

func TestAllNodesHaveOneAllowanceAndOneCountOfVisitors(t *testing.T) {
	ledger := new(Ledger)
	a, b, c := &site{ledger: ledger}, &site{ledger: ledger}, &site{ledger: ledger}
	if a.view(-1, 1, "?id=1") || b.view(-1, 1, "?id=1") || b.view(-2, 0, "?id=1") || a.view(-2, 1, "?id=1") {
		t.Error("one visitor at two nodes causes a visit")
	}
	if !c.view(-1, 2, "?id=1") {
		t.Error("two visitors at two nodes cause no visit")
	}
	const views = 3000
	for url := range views {
		[]*site{a, b, c}[url%3].view(url, 1, "")
	}
	if calls, most := a.calls+b.calls+c.calls, (forFirstViews+views)/price; calls > most || calls < most-2 {
		t.Errorf("%d calls, want %d", calls, most)
	}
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
