package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A freezeScript lets a registry go wrong after a calm minute, and has an operator go back to that minute. The commands
// overlap, and race with changes, deletions, invalidations, kills, partitions, new members and the leaf's moves,
// also to a parent that has missed them.
type freezeScript struct {
	script
	calm   map[string]frozenVersion // the versions at the calm minute, without the names that were purged since
	calmAt time.Time
	wrong  string
}

// RunFreezes runs the script of a seed for freezes.
func RunFreezes(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(30 * 365 * 24 * time.Hour) // indexes tell times only from 2020 on
		kinds := slices.DeleteFunc(slices.Clone(Kinds), func(k Kind) bool { return k.can.Exact })
		kind := kinds[seed%uint64(len(kinds))]
		w := newWorld(t, kind, 3, []string{"a1", "a2", "b"})
		w.freezes = &freezeModel{outcomes: []outcome{{}}, seen: map[processName]served{}}
		defer w.close()
		s := freezeScript{script: script{world: w, rng: rand.New(rand.NewPCG(seed, 2))}}
		if s.chance(40) { // The leaf may read everything, but gets only summaries of the freezes.
			var err error
			w.leafReads, err = registry.ParseReads([]string{sourceName + "/a*", sourceName + "/b"})
			w.must(err)
		}
		for range 2 {
			if s.round(); s.wrong != "" {
				t.Errorf("seed %d, freezes, source %s:\n%s\nThe last answer is wrong: %s", seed, kind, w.judge.story(), s.wrong)
				return
			}
		}
	})
}

func (s *freezeScript) round() {
	s.beCalm()
	for _, s.name = range s.judge.names {
		s.damage()
	}
	s.pass(time.Minute)
	for range 5 {
		if s.wrong != "" {
			return
		}
		s.node, s.name = pick(s.rng, s.nodes()), pick(s.rng, s.judge.names)
		if s.some(2, s.disturb); s.chance(15) {
			s.judge.note("", "the leaf loses its parent")
			s.disconnect()
		}
		switch {
		case s.chance(20):
			s.moveLeafToCutOffParent()
		case s.chance(15):
			s.mend()
			s.pass(time.Second)
			s.purge(s.someNode())
		case s.chance(25):
			s.race(s.someCommand(), s.someCommand())
		default:
			s.race(s.someCommand())
		}
		for range 3 {
			s.check()
			s.some(2, s.disturb)
			s.pass(pick(s.rng, []time.Duration{0, latency, time.Second, 30 * time.Second}))
		}
		if s.chance(30) {
			s.crashAll()
		}
	}
	if s.settle(); s.chance(40) { // or else the next round's freezes lie over these
		s.race(s.unfreeze(registry.FreezeScope{}))
		s.settle()
	}
}

// beCalm lets all members have all names at a full minute.
func (s *freezeScript) beCalm() {
	s.mend()
	s.pass(time.Minute)
	s.calm = map[string]frozenVersion{}
	for _, name := range s.judge.names {
		s.put(name)
		s.calm[name] = frozenVersion{version: s.versions}
	}
	s.pass(time.Second)
	s.readAll(0)
	s.calmAt = time.Now().Add(5 * time.Second).Truncate(time.Minute).Add(time.Minute)
	s.pass(time.Until(s.calmAt) + time.Second)
}

// damage changes the name of the step.
func (s *freezeScript) damage() {
	if s.chance(50) {
		s.put(s.name)
	} else {
		s.delete(s.chance(70))
	}
	s.pass(time.Second)
	if s.chance(70) {
		s.readAll(0)
	}
}

// disturb does what must not change a freeze.
func (s *freezeScript) disturb() {
	switch n := s.someNode(); {
	case s.net.parent == nil && s.net.leaf.running != nil && s.isWhole():
		s.judge.note("", "the leaf connects, and is asked at once")
		s.connect(pick(s.rng, s.net.members).running)
		s.pass(latency)
		s.check()
	case s.chance(50):
		s.mishap()
	case s.chance(30):
		s.damage()
	case s.chance(30):
		s.invalidateWith(n, pick(s.rng, []registry.Mode{registry.ModeSoft, registry.ModeVerify}), false)
	case s.chance(30):
		s.failSource()
	case n == s.net.members[2] && s.isWhole():
		s.judge.note("", "a new member takes the place of %s", n.name)
		s.stop(n, nil)
		s.net.change(func() { s.net.members[2] = newMember(n.id + 1) })
		s.node = s.net.members[2]
		s.start(s.node)
		s.pass(latency)
		s.check()
	default:
		s.mend()
	}
}

// isWhole reports whether all members run, and reach each other.
func (s *freezeScript) isWhole() bool {
	return !slices.ContainsFunc(s.net.members, func(n *node) bool { return n.running == nil || n.cut })
}

// An order is a command, and the way to give it.
type order struct {
	command
	request registry.FreezeRequest
	isEnd   bool
}

func (s *freezeScript) someCommand() order {
	scope := pick(s.rng, []registry.FreezeScope{{}, {}, {Prefix: "a"}, {Service: s.name}})
	o := s.unfreeze(scope)
	if o.isEnd = s.chance(30); o.isEnd {
		return o
	}
	o.request.At, o.request.For, o.request.Force = s.calmAt, pick(s.rng, []time.Duration{time.Minute, time.Hour}), true
	for _, name := range o.scope {
		if f, ok := s.calm[name]; ok {
			o.frozen[name] = frozenVersion{f.version, s.calmAt, time.Now().Add(o.request.For)}
		}
	}
	return o
}

func (s *freezeScript) unfreeze(scope registry.FreezeScope) order {
	scope.Registry = sourceName
	o := order{command: command{frozen: map[string]frozenVersion{}}, request: registry.FreezeRequest{FreezeScope: scope, Wait: registry.LevelFleet}, isEnd: true}
	for _, name := range s.judge.names {
		if scope.Selector().Covers(registry.Key{Registry: sourceName, Name: name}, nil) {
			o.scope = append(o.scope, name)
		}
	}
	return o
}

// race gives orders at once, each to a member of the majority, and may let something happen in their middle. The first
// two members have the whole history, so a snapshot is known as long as they are not disturbed.
func (s *freezeScript) race(orders ...order) {
	takers := slices.DeleteFunc(slices.Clone(s.net.members[:2]), func(n *node) bool { return n.running == nil || !n.running.Synced() })
	if len(takers) == 0 {
		return
	}
	commands, confirmed := make([]command, len(orders)), make([]bool, len(orders))
	var running sync.WaitGroup
	for i, o := range orders {
		p := pick(s.rng, takers).running
		s.judge.note("", "%s takes a command that makes of %v %v", p.node.name, o.scope, o.frozen)
		running.Add(1)
		p.spawn(func() {
			defer running.Done()
			ctx, cancel := context.WithTimeout(p.ctx, 5*time.Second)
			defer cancel()
			do := p.keeper.Freeze
			if o.isEnd {
				do = p.keeper.Unfreeze
			}
			report, err := do(ctx, o.request)
			s.judge.note("", "%s reports done %v, fenced %v, pending %v, error %v", p.node.name, report.Done, report.Fenced, report.Pending, err)
			if err == nil || errors.Is(err, registry.ErrNotDurable) { // the latter is in force, and may be lost
				commands[i], confirmed[i] = o.command, err == nil && report.Done && p.ctx.Err() == nil
			}
		})
	}
	if s.chance(40) {
		s.pass(time.Duration(s.rng.IntN(12)) * latency)
		s.node = pick(s.rng, takers)
		s.mishap()
	}
	running.Wait()
	if s.freezes.ran(commands, confirmed); slices.Contains(confirmed, false) {
		s.settle()
	} else if len(orders) > 1 {
		s.check()
	}
}

// purge takes a name out of all freezes, and out of the history.
func (s *freezeScript) purge(at *node) {
	s.invalidateWith(at, registry.ModeHard, false)
	s.pass(time.Second)
	delete(s.calm, s.name)
	s.freezes.ran([]command{{scope: []string{s.name}}}, []bool{true})
}

// moveLeafToCutOffParent lets the leaf follow commands that a member misses, and then makes that member its parent.
// The leaf is not synced there, and must keep to the commands all the same.
func (s *freezeScript) moveLeafToCutOffParent() {
	s.settle()
	lonely, leaf := s.net.members[2], s.net.leaf
	s.setCut(lonely, true)
	s.connectTo(s.net.members[0])
	for range 1 + s.rng.IntN(2) {
		if s.chance(25) {
			s.purge(s.net.members[0])
		} else {
			s.race(s.someCommand())
		}
		if !lonely.cut || leaf.running == nil || !leaf.running.Synced() { // a mishap has changed the plot
			return
		}
		s.pass(2 * time.Second)
		s.check()
	}
	if s.chance(50) {
		s.halt(leaf)
		s.start(leaf)
	}
	s.connectTo(lonely)
	s.pass(5 * time.Second)
	s.judgeAll(func(got answered) bool { return got.process.node == leaf })
}

// crashAll kills all nodes, and asks one of them before it meets another.
func (s *freezeScript) crashAll() {
	s.settle()
	for _, n := range s.nodes() {
		s.judge.note("", "%s is killed", n.name)
		s.stop(n, rand.New(rand.NewPCG(s.rng.Uint64(), 0)))
	}
	alone := pick(s.rng, s.nodes())
	s.restart(alone)
	s.judgeAll(func(answered) bool { return true })
	s.mend()
}

// settle ends all faults, after which no node may call itself unsynced, and each has the source's version of what is not frozen.
func (s *freezeScript) settle() {
	s.mend()
	for range 3 {
		s.pass(settling / 3)
		s.readAll(-1)
	}
	for _, got := range s.judgeAll(func(answered) bool { return true }) {
		if got.isUnsynced || got.failed || !got.isFrozen && got.version != s.judge.current(got.name) {
			s.blame(got, "all faults have ended, and the source has version %d", s.judge.current(got.name))
		}
	}
}

// check holds the answers of synced nodes to the model.
func (s *freezeScript) check() {
	s.judgeAll(func(a answered) bool { return !a.isUnsynced && !a.failed })
}

func (s *freezeScript) judgeAll(counts func(answered) bool) []answered {
	for s.freezes.nearAnEnd() {
		s.pass(nearEnd)
	}
	all := s.readAll(-1)
	for _, got := range all {
		wrong := s.freezes.rises(got.process, got.name, got.served)
		if wrong == "" && counts(got) {
			wrong = s.freezes.follow(got.name, got.served)
		}
		if wrong != "" {
			s.blame(got, "%s", wrong)
		}
	}
	return all
}

func (s *freezeScript) blame(got answered, format string, args ...any) {
	if s.wrong == "" {
		s.wrong = fmt.Sprintf("%s has answered %s with %s, but ", got.process.node.name, got.name, got.served) + fmt.Sprintf(format, args...)
		s.judge.note("", "this is where %s goes wrong", got.process.node.name)
	}
}

type answered struct {
	processName
	served
}

// readAll looks up all names on all nodes at the same moment.
func (s *freezeScript) readAll(maxAge time.Duration) []answered {
	var all []answered
	for _, n := range s.nodes() {
		for _, name := range s.judge.names {
			if n.running != nil {
				all = append(all, answered{processName: processName{n.running, name}})
			}
		}
	}
	var asking sync.WaitGroup
	for i := range all {
		asking.Go(func() {
			got, p := &all[i], all[i].process
			wasSynced := p.Synced()
			a, err := p.Lookup(p.ctx, s.source.query(got.name, maxAge))
			got.served = servedOf(&a, err != nil && !errors.Is(err, registry.ErrNotFound))
			got.isUnsynced = got.isUnsynced || !wasSynced && err != nil
		})
	}
	asking.Wait()
	return all
}
