package roster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
)

// A cluster has the books of two members, the senior one first.
type cluster struct {
	books  [2]roster.Book
	logged int
}

// start returns the entry of a new process, whose name is its ID without the digits.
func start(id, former string) *roster.Entry {
	time.Sleep(time.Second)
	return &roster.Entry{ID: id, Former: former, Name: strings.TrimRight(id, "0123456789"), State: roster.Connected, Started: time.Now()}
}

// connect returns the function that ends the connection.
func (c *cluster) connect(member int, e *roster.Entry, behind ...*roster.Entry) func(roster.Ending) {
	via, b := new(int), &c.books[member]
	e.Turn, e.Since = e.Turn+1, time.Now()
	b.Note(via, *e)
	for _, shop := range behind {
		told := *shop
		told.Behind = e.ID
		b.Note(via, told)
	}
	return func(how roster.Ending) {
		time.Sleep(time.Second)
		b.Depart(via, e.ID, len(behind) > 0, how, time.Now())
	}
}

// run lets both members judge for some time, and returns their rows.
func (c *cluster) run(d time.Duration) string {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		for i := range c.books {
			b, absent := &c.books[i], c.books[i].Absent()
			ev, other := roster.Evidence{Own: b.Facts(roster.About(absent))}, c.books[1-i].Facts(roster.About(absent))
			if ev.Juniors = other; i == 1 {
				ev.Seniors, ev.Juniors = other, nil
			}
			b.Settle(absent, ev)
			c.logged += len(b.Judge(time.Now()))
			b.Trim()
		}
	}
	var rows []string
	for _, l := range append(c.books[0].Lost(), c.books[1].Lost()...) {
		rows = append(rows, fmt.Sprint(l.ID, "+", l.Behind))
	}
	slices.Sort(rows)
	return strings.Join(rows, " ")
}

func TestWhoIsLost(t *testing.T) {
	for name, row := range map[string]struct {
		story  func(c *cluster)
		want   string
		logged int
	}{
		"a leaf that falls silent": {func(c *cluster) { c.connect(0, start("a1", ""))(roster.Silent) }, "a1+0", 1},
		"a leaf that stops":        {func(c *cluster) { c.connect(0, start("a1", ""))(roster.Stopped) }, "", 0},
		"a leaf that moves and then stops": {func(c *cluster) {
			a := start("a1", "")
			end := c.connect(0, a)
			c.connect(1, a)(roster.Stopped)
			end(roster.Silent)
		}, "", 0},
		"a leaf that stops while it moves": {func(c *cluster) {
			a := start("a1", "")
			end := c.connect(0, a)
			c.connect(1, a)(roster.Broke)
			end(roster.Stopped)
		}, "", 0},
		"a leaf that moves and then breaks": {func(c *cluster) {
			a := start("a1", "")
			c.connect(0, a)(roster.Broke)
			c.connect(1, a)(roster.Broke)
		}, "a1+0", 1},
		"a lost leaf that is restarted": {func(c *cluster) {
			c.connect(0, start("a1", ""))(roster.Broke)
			c.run(time.Minute)
			c.connect(1, start("a2", "a1"))
		}, "", 1},
		"a clone whose twin moves and is restarted": {func(c *cluster) {
			a, twin := start("a1", ""), start("a2", "")
			end := c.connect(0, twin)
			c.connect(0, a)(roster.Broke)
			end(roster.Broke)
			c.connect(1, twin)(roster.Stopped)
			c.connect(1, start("a3", "a2"))
		}, "a1+0", 1},
		"two clones of which one is replaced": {func(c *cluster) {
			a, twin := start("a1", ""), start("a2", "")
			c.connect(0, a)(roster.Broke)
			c.connect(1, twin)(roster.Broke)
			c.connect(1, start("a3", ""))
		}, "a2+0", 1},
		"a site": {func(c *cluster) { c.connect(0, start("site1", ""), start("a1", ""), start("b1", ""))(roster.Silent) }, "site1+2", 1},
		"a site whose parent stops": {func(c *cluster) {
			a, b := start("a1", ""), start("b1", "")
			c.connect(0, start("site1", ""), a, b)(roster.Stopped)
			b.Turn++
			c.connect(1, start("other1", ""), b)
		}, "site1+1", 1},
		"a site's parent that stops after its leaves have moved": {func(c *cluster) {
			a := start("a1", "")
			c.connect(0, start("site1", ""), a)(roster.Stopped)
			a.Turn++
			c.connect(1, start("other1", ""), a)
		}, "", 0},
		"a site that returns without a shop": {func(c *cluster) {
			site, a := start("site1", ""), start("a1", "")
			c.connect(0, site, a, start("b1", ""))(roster.Silent)
			c.run(time.Minute)
			c.connect(1, site, a)
		}, "b1+0", 2},
		"a shop that two members miss": {func(c *cluster) {
			a := start("a1", "")
			a.State, a.Seen = roster.Gone, time.Now()
			c.books[0].Note(nil, *a)
			c.books[1].Note(nil, *a)
		}, "a1+0", 1},
		"a dismissed site": {func(c *cluster) {
			c.connect(0, start("site1", ""), start("a1", ""))(roster.Silent)
			c.run(time.Minute)
			c.books[0].Dismiss("site")
		}, "", 1},
		"a leaf that does not return to a restarted member": {func(c *cluster) {
			var before cluster
			a := start("a1", "")
			before.connect(0, a)
			before.connect(0, start("b1", ""))
			for _, e := range before.books[0].Saved(time.Now()) {
				c.books[0].Note(nil, e)
			}
			c.connect(1, a)
		}, "b1+0", 1},
		"a leaf that runs once with an empty disk, and then with its own": {func(c *cluster) {
			c.connect(0, start("a1", ""))(roster.Broke)
			c.connect(0, start("a2", ""))(roster.Broke)
			c.connect(1, start("a3", "a1"))
		}, "", 0},
		"a lost site that two members have adopted": {func(c *cluster) {
			var gone cluster
			gone.connect(0, start("site1", ""), start("a1", ""))(roster.Silent)
			gone.run(time.Minute)
			c.books[0].Adopt(gone.books[0].Saved(time.Now()))
			c.books[1].Adopt(gone.books[0].Saved(time.Now()))
		}, "site1+1", 0},
		"a site that was dismissed while its member was away": {func(c *cluster) {
			c.connect(0, start("site1", ""), start("a1", ""))(roster.Silent)
			c.run(time.Minute)
			c.books[1].Adopt(c.books[0].Saved(time.Now()))
			c.books[1].Dismiss("site")
		}, "", 1},
		"a dismissed site that returns, and is lost again": {func(c *cluster) {
			site, a := start("site1", ""), start("a1", "")
			c.connect(0, site, a)(roster.Silent)
			c.run(time.Minute)
			c.books[0].Dismiss("site")
			c.connect(1, site, a)(roster.Silent)
		}, "site1+1", 2},
		"a leaf that was lost long ago": {func(c *cluster) {
			c.connect(0, start("a1", ""))(roster.Broke)
			c.run(time.Minute)
			time.Sleep(roster.Kept)
		}, "", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var c cluster
			row.story(&c)
			if got := c.run(time.Minute); got != row.want || c.logged != row.logged {
				t.Errorf("%s: %q and %d lines of the log, want %q and %d", name, got, c.logged, row.want, row.logged)
			}
		})
	}
}

func TestALeafHasTimeToMoveAndTheLostAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b roster.Book
		for i := range roster.MostLost + 10 {
			b.Note(nil, roster.Entry{ID: fmt.Sprint(i), State: roster.Gone, Seen: time.Now()})
		}
		time.Sleep(roster.Grace - time.Second)
		early := len(b.Judge(time.Now()))
		time.Sleep(time.Second)
		b.Judge(time.Now())
		if b.Trim(); early != 0 || len(b.Lost()) != roster.MostLost {
			t.Errorf("%d are lost early, and %d in the end", early, len(b.Lost()))
		}
	})
}

func TestASiteIsAwaitedFromItsSilenceUntilItIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c cluster
		c.connect(0, start("a1", ""))(roster.Stopped)
		c.connect(0, start("site1", ""), start("b1", ""))(roster.Silent)
		if rows := c.books[0].Awaited(); len(rows) != 1 || rows[0].Name != "site" || rows[0].Behind != 1 {
			t.Errorf("awaited: %v", rows)
		}
		if lost := c.run(time.Minute); lost != "site1+1" || len(c.books[0].Awaited()) > 0 {
			t.Errorf("lost: %s, awaited: %v", lost, c.books[0].Awaited())
		}
	})
}
