package feed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/internal/stall"
)

// readers are the followers of one feed on three nodes.
type readers struct {
	mu        sync.Mutex // protects the fields below, and those of the ways
	ways      []*way
	followers []*feed.Follower
	trouble   error
	first     registry.Batch // of each call of Follow
}

// A way is one node's way to the broker.
type way struct {
	*readers
	cut, hangs bool
	silent     bool // a feed that has begun reports that, and a new one waits
	unheard    bool // the other nodes do not hear this one
	starved    bool
	calls      int // of Follow
	applied    int // batches
	remembers  bool
	said       ownership.Capability
	lease      ownership.Lease
}

func (r *readers) with(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (w *way) Follow(ctx context.Context, apply func(registry.Batch) (bool, error)) error {
	defer w.with(func() { w.remembers = false })
	w.with(func() { w.calls++ })
	for begun := false; retry.Sleep(ctx, 500*time.Millisecond) == nil; {
		var cut, hangs, silent bool
		var b registry.Batch
		if !begun {
			b = w.first
		}
		if w.with(func() { cut, hangs, silent, b.Trouble = w.cut, w.hangs, w.silent, w.trouble }); cut {
			return errors.New("refused")
		} else if hangs || silent && !begun {
			continue
		}
		if begun = true; silent {
			b.Trouble = stall.ErrOverdue
		}
		remember, err := apply(b)
		if err != nil {
			return err
		}
		w.with(func() { w.remembers, w.applied = remember, w.applied+1 })
	}
	return ctx.Err()
}

func startReaders(t *testing.T) *readers { return startReadersOf(t, registry.Batch{}) }

func startReadersOf(t *testing.T, first registry.Batch) *readers {
	r := &readers{first: first}
	for range 3 {
		r.ways = append(r.ways, &way{readers: r, said: ownership.Capability{Name: "f", Reaches: true}})
	}
	for _, self := range r.ways {
		table := func() *ownership.Table {
			r.mu.Lock()
			defer r.mu.Unlock()
			var members []ownership.Member
			for i, w := range r.ways {
				members = append(members, ownership.Member{ID: uint64(i + 1), Node: fmt.Sprint("n", i), Self: w == self,
					Synced: w == self || !w.unheard, Starved: w.starved, Said: &ownership.Announcement{Feeds: []ownership.Capability{w.said}}})
			}
			return ownership.Choose(members)
		}
		f := feed.Start(feed.Options{Name: "f", Feed: self, Cache: &learner{}, Synced: yes, Ownership: table,
			Report: func(own ownership.Capability, l ownership.Lease) { r.with(func() { self.said, self.lease = own, l }) }})
		t.Cleanup(f.Close)
		r.followers = append(r.followers, f)
	}
	time.Sleep(2 * time.Second)
	return r
}

// reader returns the one node that follows, and demands that all know of it.
func (r *readers) reader(t *testing.T) int {
	t.Helper()
	synctest.Wait() // a node may be changing its role at this very moment
	var following []int
	for i, f := range r.followers {
		if f.Status().State == "following" {
			following = append(following, i)
		}
	}
	if len(following) != 1 {
		t.Fatalf("following: %v", following)
	}
	r.with(func() {
		for i, w := range r.ways {
			if !w.lease.Alive || w.remembers != (i == following[0]) {
				t.Errorf("n%d: %+v; remembers the place: %t", i, w.lease, w.remembers)
			}
		}
	})
	return following[0]
}

func TestAReaderThatLosesTheFeedHandsOverAndTakesBack(t *testing.T) {
	for name, set := range map[string]func(*way, bool){
		"refused": func(w *way, on bool) { w.cut = on },
		"hangs":   func(w *way, on bool) { w.hangs = on },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := startReaders(t)
				first := r.reader(t)
				r.with(func() { set(r.ways[first], true); r.ways[first].remembers = false })
				time.Sleep(10 * time.Second)
				if r.reader(t) == first || r.followers[first].Status().State != "down" {
					t.Errorf("the reader is %+v", r.followers[first].Status())
				}
				r.with(func() { set(r.ways[first], false) })
				for range 200 {
					time.Sleep(50 * time.Millisecond)
					r.with(func() {
						if slices.ContainsFunc(r.ways, func(w *way) bool { return !w.lease.Alive }) {
							t.Error("nobody follows while the feed goes back")
						}
					})
				}
				if now := r.reader(t); now != first {
					t.Errorf("n%d reads, want n%d", now, first)
				}
			})
		})
	}
}

func TestAMemberThatGetsAnswersStandsInForAReaderThatGetsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startReaders(t)
		first := r.reader(t)
		r.with(func() { r.ways[first].silent = true })
		time.Sleep(3 * time.Second)
		r.with(func() {
			others := 0
			for i, w := range r.ways {
				if i != first && w.applied > 0 {
					others++
				}
				if !w.lease.Alive {
					t.Errorf("n%d: %+v", i, w.lease)
				}
			}
			if others != 1 {
				t.Errorf("%d other members read, want 1", others)
			}
			r.ways[first].silent = false
		})
		time.Sleep(2 * time.Second)
		if now := r.reader(t); now != first {
			t.Errorf("n%d reads, want n%d", now, first)
		}
	})
}

func TestAStallOfTheServerBringsNoOtherReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startReaders(t)
		first := r.reader(t)
		r.with(func() {
			for _, w := range r.ways {
				w.silent = true
			}
		})
		time.Sleep(8 * time.Second)
		r.with(func() {
			for i, w := range r.ways {
				w.silent = i == first // its answer comes a little later
			}
		})
		time.Sleep(stall.Grace * 3 / 4)
		r.with(func() { r.ways[first].silent = false })
		time.Sleep(5 * time.Second)
		r.reader(t)
		r.with(func() {
			for i, w := range r.ways {
				if i != first && w.applied > 0 {
					t.Errorf("n%d has read %d batches", i, w.applied)
				}
			}
		})
	})
}

func TestEveryNodeTellsOfAFeedThatDoesNotWork(t *testing.T) {
	for want, fault := range map[string]func(*readers){
		"refused":       func(r *readers) { r.ways[0].cut, r.ways[1].cut, r.ways[2].cut = true, true, true },
		"one partition": func(r *readers) { r.trouble = errors.New("one partition") },
	} {
		t.Run(want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := startReaders(t)
				r.with(func() { fault(r) })
				time.Sleep(10 * time.Second)
				for i, f := range r.followers {
					s := f.Status()
					r.with(func() {
						if !strings.Contains(s.LastError, want) || r.ways[i].lease.Alive {
							t.Errorf("n%d: %+v, %+v", i, s, r.ways[i].lease)
						}
					})
				}
			})
		})
	}
}
