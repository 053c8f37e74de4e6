package link

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	stagger     = 300 * time.Millisecond // the head start of each target
	secondBest  = time.Second            // how long a parent that is not wanted waits for one that is
	slowSearch  = time.Second            // plus greetingTrips round trips, after which a search seems to hang
	mostReasons = 3
)

// A goal says what a search is for.
type goal struct {
	wanted  func(*offer) bool
	settles bool          // for another parent, if none is wanted
	last    target        // that was used last; zero: none
	scouts  bool          // see hello.Scouts
	stagger time.Duration // the head start of each target
}

// An outcome is the end of a search, or of a step in it. It has one of its fields.
type outcome struct {
	found []target
	offer *offer
	err   error
}

// steps run side by side.
type steps struct {
	running  int
	outcomes chan outcome // whoever takes one lowers running
}

func (s *steps) start(step func() outcome) {
	s.running++
	go func() { s.outcomes <- step() }()
}

// discard waits for the steps that still run, whose context must have ended.
func (s *steps) discard() {
	for ; s.running > 0; s.running-- {
		if o := (<-s.outcomes).offer; o != nil {
			o.socket.Close()
		}
	}
}

// seek searches again and again, each time after a pause, until it has found a parent or ctx ends.
// A search that hangs does not hold up the next one for long, which a balancer may give another
// parent. Yet it goes on, because the link may just be slow.
func (l *Leaf) seek(ctx context.Context, w goal, pause func() time.Duration, failed func(error)) *offer {
	searches := steps{outcomes: make(chan outcome)}
	defer searches.discard()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rest := pause()
	next := time.NewTimer(rest)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
			next.Reset(0)
		case <-next.C:
			searches.start(func() outcome { return l.search(ctx, w) })
			rest = pause()
			usual := slowSearch + greetingTrips*l.trip() + time.Duration(max(l.targets.Load()-1, 0))*w.stagger
			next.Reset(rest + time.Duration(searches.running)*usual)
		case o := <-searches.outcomes:
			if searches.running--; o.offer != nil {
				return o.offer
			}
			if failed(o.err); searches.running == 0 {
				next.Reset(rest)
			}
		}
	}
}

// A search tries each target once. It does so in random order, each a little after the one before,
// so that neither a parent nor a name server that hangs holds up the others.
type search struct {
	goal
	steps
	leaf    *Leaf
	options ParentOptions

	queue   []target
	known   int // targets
	best    *offer
	reasons []string
}

func (l *Leaf) search(ctx context.Context, w goal) outcome {
	l.mu.Lock()
	s := &search{goal: w, steps: steps{outcomes: make(chan outcome)}, leaf: l, options: l.options}
	l.mu.Unlock()
	defer s.discard()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, name := range s.options.Address {
		for _, find := range s.options.ways(&l.names, WithPort(name)) {
			s.start(func() outcome { return find(ctx) })
		}
	}
	s.run(ctx)
	l.targets.Store(int64(max(s.known, len(s.options.Address))))
	if s.best != nil {
		return outcome{offer: s.best}
	}
	slices.Sort(s.reasons)
	if more := len(s.reasons) - mostReasons; more > 0 {
		s.reasons = append(s.reasons[:mostReasons], fmt.Sprintf("and %d more", more))
	}
	return outcome{err: errors.New(strings.Join(s.reasons, "; "))}
}

func (s *search) run(ctx context.Context) {
	// Names get a moment to resolve, so that the fastest does not get all leaves.
	next := time.NewTimer(stagger)
	defer next.Stop()
	var enough <-chan time.Time
	for s.running > 0 || len(s.queue) > 0 {
		if s.running == 0 {
			next.Reset(0)
		}
		select {
		case <-next.C:
			next.Reset(s.stagger)
			s.dialNext(ctx)
		case o := <-s.outcomes:
			if s.take(o) {
				return
			}
			if s.best != nil && enough == nil {
				enough = time.After(secondBest)
			}
		case <-enough:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *search) dialNext(ctx context.Context) {
	if len(s.queue) == 0 {
		return
	}
	rand.Shuffle(len(s.queue), func(i, j int) { s.queue[i], s.queue[j] = s.queue[j], s.queue[i] })
	slices.SortStableFunc(s.queue, func(a, b target) int { return a.rank(s.last) - b.rank(s.last) })
	t := s.queue[0]
	s.queue = s.queue[1:]
	s.start(func() outcome {
		o, err := s.leaf.dial(ctx, s.options, t, s.scouts)
		if err != nil {
			return outcome{err: t.blame(err)}
		}
		return outcome{offer: o}
	})
}

// take reports whether the outcome is a parent that is wanted.
func (s *search) take(o outcome) (wanted bool) {
	s.running--
	s.queue, s.known = append(s.queue, o.found...), s.known+len(o.found)
	if o.err != nil {
		s.reasons = append(s.reasons, o.err.Error())
	}
	if o.offer == nil {
		return false
	}
	if wanted = s.wanted(o.offer); wanted || s.best == nil && s.settles {
		s.best, o.offer = o.offer, s.best
	}
	if o.offer != nil {
		o.offer.socket.Close()
	}
	return wanted
}
