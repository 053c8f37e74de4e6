package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A replicationScript lets purges race with the copies of a mirror's responses, while disks are full and members
// come and go. Beside the judge's rules, it demands that a cluster which calls itself settled
//
//   - has asked the origin for no copy, and makes no further offer, and
//   - serves each response that it has seen, without the origin and any one member.
type replicationScript struct {
	script
	seen   map[string]bool // a member has served the name since its last purge
	lastID uint64
}

// RunReplication runs the script of a seed for the replication of responses, on three or five members.
func RunReplication(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		var urls []string
		for i := range 24 {
			urls = append(urls, fmt.Sprint("page", i, "#"))
		}
		members := 3 + 2*(seed%2)
		w := newWorld(t, mirrored, members, urls)
		defer w.close()
		s := replicationScript{script: script{world: w, rng: rand.New(rand.NewPCG(seed, 1))}, seen: map[string]bool{}, lastID: members}
		for _, name := range urls {
			s.put(name)
		}
		for range rounds {
			s.round()
			if story := w.judge.verdict(); story != "" || t.Failed() {
				t.Errorf("seed %d, replicas:\n%s", seed, story)
				return
			}
		}
	})
}

func (s *replicationScript) round() {
	s.mend()
	s.pass(time.Minute) // the nodes probe an origin that has failed
	full := s.member()
	full.full.Store(s.chance(40))
	for _, s.name = range s.judge.names {
		if s.chance(60) {
			s.read()
		}
	}
	s.settle()
	if full.full.Swap(false) {
		s.pass(time.Minute)
	}
	s.some(len(s.net.members), s.replace)
	s.some(2, s.restartBriefly)
	s.settle()
	offers := s.offers.Load()
	if s.pass(15 * time.Second); s.offers.Load() != offers {
		s.t.Error("an idle cluster has made offers")
	}
	s.failSource()
	s.halt(s.member())
	s.readInOutage()
}

// member returns one that runs.
func (s *replicationScript) member() *node { return pick(s.rng, s.alive()) }

func (s *replicationScript) alive() []*node {
	return slices.DeleteFunc(slices.Clone(s.net.members), func(n *node) bool { return n.running == nil })
}

// read has a member fetch a new version, and may purge that while it travels.
func (s *replicationScript) read() {
	s.put(s.name)
	s.ask(s.member(), s.name, 0)
	s.pass(time.Duration(s.rng.IntN(30)) * latency)
	s.seen[s.name] = true
	if s.chance(50) {
		s.purge()
	}
}

func (s *replicationScript) purge() {
	s.put(s.name)
	s.invalidateWith(s.member(), registry.ModeHard, s.chance(30))
	s.seen[s.name] = false
}

// replace gives the place of a member to one with an empty disk, and purges while that is filled.
func (s *replicationScript) replace() {
	s.settle()
	at := s.rng.IntN(len(s.net.members))
	old := s.net.members[at]
	if s.chance(50) {
		ctx, cancel := context.WithTimeout(old.running.ctx, 10*time.Second)
		defer cancel()
		if left := old.running.HandOver(ctx); left > 0 || ctx.Err() != nil {
			s.t.Errorf("%s has not handed over %d responses: %v", old.name, left, ctx.Err())
		}
	}
	s.halt(old)
	s.pass(pick(s.rng, []time.Duration{0, 10 * time.Second}))
	s.lastID++
	next := newMember(s.lastID)
	s.net.change(func() { s.net.members[at] = next })
	s.restart(next)
	for offers, began := s.offers.Load(), time.Now(); s.offers.Load() == offers && time.Since(began) < 10*time.Second; {
		s.pass(latency)
	}
	s.some(3, func() {
		s.pass(latency)
		s.name = pick(s.rng, s.judge.names)
		s.purge()
	})
}

// restartBriefly has a member miss some responses and purges. It may be back before the others give its place away, or not.
func (s *replicationScript) restartBriefly() {
	s.settle()
	away := s.member()
	member{away.running}.Announce(func(a *ownership.Announcement) { a.Returns = true })
	s.halt(away)
	s.pass(pick(s.rng, []time.Duration{0, 10 * time.Second, time.Minute}))
	s.some(6, func() {
		s.name = pick(s.rng, s.judge.names)
		s.read()
		s.pass(10 * latency) // so that no purge covers the next read
	})
	s.restart(away)
}

// settle waits as an operator does.
func (s *replicationScript) settle() {
	s.pass(10 * latency)
	calls := s.source.fetches.Load()
	unsettled := func(n *node) bool { return !n.running.Replication().Settled }
	for began := time.Now(); slices.ContainsFunc(s.net.members, unsettled); s.pass(100 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			s.t.Error("the copies do not come to rest")
			return
		}
	}
	if s.source.fetches.Load() != calls {
		s.t.Error("the origin was asked for a copy")
	}
}

// readInOutage asks one member for what must be there, so that the peer fetches make few further copies. It asks all for what was purged.
func (s *replicationScript) readInOutage() {
	alive := s.alive()
	for _, name := range s.judge.names {
		asked := alive
		if s.seen[name] {
			asked = []*node{pick(s.rng, alive)}
			s.judge.mustHave(asked[0], name)
		}
		for _, n := range asked {
			s.ask(n, name, -1)
		}
		s.pass(10 * latency)
	}
	s.pass(6 * time.Second)
}
