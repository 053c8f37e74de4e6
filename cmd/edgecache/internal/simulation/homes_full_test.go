package simulation

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// withFullDisks gives a test three members with so many responses in common, and the names that only the first one has.
func withFullDisks(t *testing.T, common int, test func(t *testing.T, s *homesScript, last []string)) {
	synctest.Test(t, func(t *testing.T) {
		var urls, last []string
		for i := range 12 + common {
			urls = append(urls, fmt.Sprint("page", i, "#"))
		}
		w := newWorld(t, mirrored, 3, urls)
		defer w.close()
		s := &homesScript{script: script{world: w, rng: rand.New(rand.NewPCG(1, 1))}}
		for _, name := range urls {
			s.put(name)
		}
		s.mend()
		s.settle()
		for _, n := range s.net.members {
			s.readAt(n, urls[12:])
		}
		for _, n := range s.net.members {
			n.full.Store(true)
		}
		s.readAt(s.net.members[0], urls[:12])
		for _, name := range urls[:12] {
			if !s.isOnAnotherDisk(name) {
				last = append(last, name)
			}
		}
		if len(last) == 0 {
			t.Fatal("each response has a second copy")
		}
		test(t, s, last)
		if story := w.judge.verdict(); story != "" {
			t.Error(story)
		}
	})
}

func (s *homesScript) readAt(n *node, names []string) {
	for _, name := range names {
		s.ask(n, name, -1)
	}
	s.pass(2 * time.Second)
}

func (s *homesScript) isOnAnotherDisk(name string) bool {
	for _, n := range s.net.members[1:] {
		if stored, _ := n.running.store.Get(registry.Key{Registry: sourceName, Name: name}); stored != nil {
			return true
		}
	}
	return false
}

func TestAFullDiskGetsNothingThatIsBorrowedInAnOutage(t *testing.T) {
	for _, full := range []bool{true, false} {
		withFullDisks(t, 0, func(t *testing.T, s *homesScript, last []string) {
			s.failSource()
			s.pass(15 * time.Second) // the TTL
			borrower := s.net.members[1]
			borrower.full.Store(full)
			for _, name := range last {
				s.judge.mustHave(borrower, name)
			}
			s.readAt(borrower, last)
			s.pass(25 * time.Second) // a pass of the backfill
			for _, name := range last {
				if s.isOnAnotherDisk(name) == full {
					t.Errorf("the disk is full, and has %s: both %t", name, full)
				}
			}
		})
	}
}

func TestAHandOverDisplacesOnlySurplus(t *testing.T) {
	for _, common := range []int{0, 12} {
		withFullDisks(t, common, func(t *testing.T, s *homesScript, last []string) {
			left, lost := s.net.members[0].running.HandOver(t.Context()), 0
			for _, name := range last {
				if !s.isOnAnotherDisk(name) {
					lost++
				}
			}
			if want := max(len(last)-common, 0); lost != want || left != want {
				t.Errorf("with %d surplus copies, %d are lost and %d reported, want %d", common, lost, left, want)
			}
		})
	}
}
