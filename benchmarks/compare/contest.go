package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"
)

// mostApart is by how much two copies of one program may differ. Beyond it, the
// machine is too noisy for a figure.
const mostApart = 0.03

var errNoisy = errors.New("no figure")

// A contest compares the CPU time that servers take for an answer.
type contest struct {
	ours  starter   // called twice, because a second node is the control
	peers []starter // programs or their settings; the fastest counts

	// lasting servers stay for all rounds, because they take long to start or to
	// reach a steady state. Others start anew, so that the luck of one process
	// does not decide.
	lasting bool

	twoCores bool // the servers may also use the load's core

	// running returns lasting servers that are warm, in place of ours and peers. It may be nil.
	running func(context.Context, *bench) ([]*entrant, error)

	ranked bool // the result names each peer with its time

	shortest, longest time.Duration // bound -duration; 0: nothing does

	memory bool // the result also has the peak memory of the servers, which must be lasting

	rest      time.Duration                                      // without requests, before each round
	play      func(context.Context, []*entrant) ([]share, error) // makes the requests of a round; nil: the entrants' loads take turns
	tolerance float64                                            // 0: mostApart
}

func (c contest) onTwoCores() contest {
	c.twoCores = true
	return c
}

func (c contest) withRanking() contest {
	c.ranked = true
	return c
}

// A starter runs one side's server on a bench of that side.
type starter func(context.Context, *bench) (*entrant, error)

// An entrant is a running server and its load.
type entrant struct {
	name       string
	server     *process
	load       func(round int) (generator, error)
	otherLoads []func(round int) (generator, error) // of further kinds of clients, which share the turns with load
	node       *node                                // nil: the server is not a node
	front      front                                // only of a workload or a site
	client     *http.Client                         // only of a site
	list       *heldList                            // only of a node whose polls count, and which has no load
	members    []*node                              // the further ones, if node is in a cluster
	helpers    int                                  // the processes that count beyond one for each core
	beside     bool                                 // it is the build of -beside, which comes last and is no peer

	// watch is called before a round. It may be nil.
	watch func() (verdict, error)
	note  string // of the last verdict
}

// A verdict says what a server did for the answers of a round, and fails if that
// was not the work that the figure is about.
type verdict func(answers float64) (note string, err error)

// These are the places of the sides.
const (
	ourSide = iota
	controlSide
	firstPeer
)

// measure returns the CPU time of the fastest peer over ours. While the control
// disagrees, it adds up to as many rounds again.
func (c contest) measure(ctx context.Context, b *bench) (r result, err error) {
	defer func(usual time.Duration) { b.duration = usual }(b.duration)
	b.duration = max(c.shortest, min(b.duration, cmp.Or(c.longest, b.duration)))
	r.tolerance = c.tolerance
	var entrants []*entrant
	field := &bench{}
	defer func() { err = errors.Join(err, field.close()) }()
	if c.running != nil {
		if entrants, err = c.running(ctx, b); err != nil {
			return r, err
		}
	}
	for round := 1; round <= 2*b.cpuRounds; round++ {
		if entrants == nil || !c.lasting {
			if err := field.close(); err != nil {
				return r, err
			}
			if field, err = b.apart(); err != nil {
				return r, err
			}
			if entrants, err = c.start(ctx, field); err != nil {
				return r, err
			}
		}
		if err := c.playRound(ctx, b, entrants, round, &r); err != nil {
			return r, err
		}
		if round >= b.cpuRounds && r.controlApart() <= r.allowedApart() {
			break
		}
	}
	if c.memory {
		r.noteMemory(entrants[:len(r.sides)])
	}
	if c.ranked {
		r.rankPeers()
	}
	err = r.judge()
	b.progress("  %s", r.costs())
	return r, err
}

// start runs all sides, and warms them up.
func (c contest) start(ctx context.Context, field *bench) ([]*entrant, error) {
	entrants, err := c.startSides(ctx, field)
	if err != nil {
		return nil, err
	}
	if entrants[ourSide].load == nil {
		_, err = c.play(ctx, entrants)
		return entrants, err
	}
	warmUp := field.duration / 4
	if c.lasting {
		warmUp = field.duration
	}
	_, err = field.takeTurns(ctx, entrants, 0, warmUp)
	return entrants, err
}

// startSides leaves out the peers that are not installed, and fails if none is.
func (c contest) startSides(ctx context.Context, field *bench) ([]*entrant, error) {
	starters := append([]starter{c.ours, c.ours}, c.peers...)
	if field.against != "" {
		starters = append(starters[:firstPeer], otherBuild(c.ours, field.against))
	}
	afterPeers := len(starters)
	if field.beside != "" {
		starters = append(starters, otherBuild(c.ours, field.beside))
	}
	var entrants []*entrant
	var absent error
	for i, start := range starters {
		if i == afterPeers && len(entrants) == firstPeer {
			break
		}
		own, err := field.apart()
		if err != nil {
			return nil, err
		}
		field.stops = append(field.stops, own.close)
		own.twoCores = c.twoCores
		e, err := start(ctx, own)
		if i >= firstPeer && errors.Is(err, errMissing) {
			field.progress("  left out: %v", err)
			absent = err
			continue
		} else if err != nil {
			return nil, err
		}
		e.beside = i == afterPeers
		entrants = append(entrants, e)
	}
	if len(entrants) == firstPeer {
		return nil, absent
	}
	entrants[controlSide].name = "control"
	return entrants, nil
}

const otherBuildName = "the other build"

// otherBuild starts our side with another program.
func otherBuild(ours starter, program string) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		b.program = program
		e, err := ours(ctx, b)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", program, err)
		}
		e.name = otherBuildName
		return e, nil
	}
}

// playRound adds a sample to each side of r.
func (c contest) playRound(ctx context.Context, b *bench, entrants []*entrant, round int, r *result) error {
	if !pause(ctx, c.rest) {
		return ctx.Err()
	}
	verdicts := make([]verdict, len(entrants))
	for i, e := range entrants {
		var err error
		if verdicts[i], err = e.observe(); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	shares, err := c.load(ctx, b, entrants, round)
	if err != nil {
		return err
	}
	for i, e := range entrants {
		note, err := verdicts[i](shares[i].answers)
		if err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
		if i == len(r.sides) && !e.beside {
			r.sides = append(r.sides, side{name: e.name})
		}
		s := shares[i].sample(b.duration)
		if e.beside {
			r.otherBuild.samples = append(r.otherBuild.samples, s)
		} else {
			r.sides[i].samples = append(r.sides[i].samples, s)
		}
		b.progress("  %d/%d %-30s %8s µs  %7.0f/s  server core %3.0f%%  %s", round, b.cpuRounds, e.name, number(s.cpu), s.rate, 100*s.server, note)
	}
	r.note = entrants[ourSide].note
	return nil
}

func (c contest) load(ctx context.Context, b *bench, entrants []*entrant, round int) ([]share, error) {
	if c.play != nil {
		return c.play(ctx, entrants)
	}
	return b.takeTurns(ctx, entrants, round, b.duration)
}

// observe is watch, with a node's allocations added to the note.
func (e *entrant) observe() (verdict, error) {
	judge := func(float64) (string, error) { return "", nil }
	if e.watch != nil {
		var err error
		if judge, err = e.watch(); err != nil {
			return nil, err
		}
	}
	if e.node == nil {
		return judge, nil
	}
	allocations, err := e.node.growth("go_memstats_mallocs_total")
	if err != nil {
		return nil, err
	}
	ofMetrics, err := allocations() // what one request for the metrics allocates; the verdict makes a second
	return func(answers float64) (string, error) {
		n, err := allocations()
		note, failed := judge(answers)
		e.note = note
		return fmt.Sprintf("%.1f allocations  %s", max(0, n-2*ofMetrics)/answers, note), errors.Join(err, failed)
	}, err
}

// cost returns the microseconds of CPU time for an answer, as the mean of the rounds.
func (s side) cost() float64 {
	var sum float64
	for _, round := range s.samples {
		sum += round.cpu
	}
	return sum / float64(len(s.samples))
}

// ourCost is the mean of the node and its control.
func (r *result) ourCost() float64 {
	return (r.sides[ourSide].cost() + r.sides[controlSide].cost()) / 2
}

func (r *result) controlApart() float64 {
	a, b := r.sides[ourSide].cost(), r.sides[controlSide].cost()
	return math.Abs(a-b) / min(a, b)
}

func (r *result) allowedApart() float64 { return cmp.Or(r.tolerance, mostApart) }

func (r *result) fastestPeer() side {
	return slices.MinFunc(r.sides[firstPeer:], func(a, b side) int { return cmp.Compare(a.cost(), b.cost()) })
}

// judge sets the value from the samples of a contest.
func (r *result) judge() error {
	peer := r.fastestPeer()
	var ratios []float64
	for i, theirs := range peer.samples {
		ratios = append(ratios, 2*theirs.cpu/(r.sides[ourSide].samples[i].cpu+r.sides[controlSide].samples[i].cpu))
	}
	r.summarise(ratios)
	r.value = peer.cost() / r.ourCost()
	if r.otherBuild.samples != nil {
		r.factor = r.otherBuild.cost() / r.ourCost()
	}
	if apart := r.controlApart(); apart > r.allowedApart() {
		return fmt.Errorf("%w: two copies of edgecache differ by %.1f %%, and at most %.0f %% are allowed; let nothing else run, or raise -duration",
			errNoisy, 100*apart, 100*r.allowedApart())
	}
	return nil
}

func (r *result) rankPeers() {
	var marks []mark
	for _, s := range r.sides[firstPeer:] {
		marks = append(marks, mark{s.name, s.cost()})
	}
	r.peers = ranking(marks, "µs")
}

// peakMemory returns each server's peak resident MiB. Of several processes the largest counts,
// because they share most of their pages.
func peakMemory(entrants []*entrant) []float64 {
	peaks := make([]float64, len(entrants))
	for i, processes := range readClocks(entrants) {
		for pid := range processes {
			peak, _ := mebibytesOf(pid, "VmHWM") // a process that has ended takes nothing
			peaks[i] = max(peaks[i], peak)
		}
	}
	return peaks
}

// noteMemory sets the peak resident memory of the node beside that of the fastest peer.
func (r *result) noteMemory(entrants []*entrant) {
	for i, peak := range peakMemory(entrants) {
		r.sides[i].memory = peak
	}
	r.beside = fmt.Sprintf("%.0f against %.0f MiB", (r.sides[ourSide].memory+r.sides[controlSide].memory)/2, r.fastestPeer().memory)
}

// costs sums a contest up.
func (r *result) costs() string {
	peer := r.fastestPeer()
	text := fmt.Sprintf("edgecache %s µs, %s %s µs, so edgecache takes %s times as much; the control is %.1f %% apart",
		number(r.ourCost()), peer.name, number(peer.cost()), number(r.ourCost()/peer.cost()), 100*r.controlApart())
	if r.beside != "" {
		text += "; " + r.beside
	}
	if r.peers != "" {
		text += "; " + r.peers
	}
	return text
}
