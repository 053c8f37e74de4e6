package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	tailNames       = 1000 // that the hits ask for
	tailHits        = 7000 // a second
	tailTurn        = 4 * time.Second
	tailCollections = 3  // of the node in each round
	tailMostTurns   = 30 // of each side in a round
	tailRounds      = 3  // at most, because they are long
)

var fullMemory = workload{folder: originPath, names: tailNames, nginx: forMany}

// tailP99 returns the 99th percentile of hits beside misses, of the quickest setting
// of nginx over that of a node whose memory is full.
func tailP99(ctx context.Context, b *bench) (r result, err error) {
	field, err := b.apart()
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, field.close()) }()
	sides, err := field.startTailSides(ctx)
	if err != nil {
		return r, err
	}
	p99s := make([][]float64, len(sides))
	rounds := min(b.rounds, tailRounds)
	for round := range rounds {
		times, collections, err := b.tailRound(ctx, sides)
		if err != nil {
			return r, err
		}
		for i, s := range sides {
			q := quantiles(times[i], 0.5, 0.99, 0.999, 1)
			p99s[i] = append(p99s[i], q[1])
			b.progress("  %d/%d %-22s p50 %.0f  p99 %.0f  p99.9 %.0f  worst %.0f µs", round+1, rounds, s.name, q[0], q[1], q[2], q[3])
		}
		b.progress("  %.0f collections in %d s", collections, len(times[0])/tailHits)
	}
	quickest := 1
	for i := 2; i < len(sides); i++ {
		if median(p99s[i]) < median(p99s[quickest]) {
			quickest = i
		}
	}
	var ratios []float64
	for round, ours := range p99s[0] {
		ratios = append(ratios, p99s[quickest][round]/ours)
	}
	r.summarise(ratios)
	r.value = median(p99s[quickest]) / median(p99s[0]) // so that it is the ratio of the two times beside it
	r.beside = fmt.Sprintf("%s against %s µs", rounded(median(p99s[0])), rounded(median(p99s[quickest])))
	r.note = "against " + sides[quickest].name
	return r, nil
}

// A tailSide is a server that has never been asked for the names from next on.
type tailSide struct {
	*entrant
	next int
}

// startTailSides returns the node, and then nginx with each setting.
func (b *bench) startTailSides(ctx context.Context) (sides []*tailSide, err error) {
	c := fullMemory.contest()
	for _, start := range slices.Concat([]starter{c.ours}, c.peers) {
		own, err := b.apart()
		if err != nil {
			return nil, err
		}
		b.stops = append(b.stops, own.close)
		e, err := start(ctx, own)
		if err != nil {
			return nil, err
		}
		sides = append(sides, &tailSide{e, tailNames})
	}
	return sides, sides[0].fillMemory(ctx)
}

// fillMemory looks up new names until the node evicts. The names of the hits are
// read in between, so that they stay.
func (s *tailSide) fillMemory(ctx context.Context) error {
	const batch = 5000
	for {
		added, err := s.node.growth("edgecache_cache_entries")
		if err != nil {
			return err
		}
		c := crawl{url: s.front.base, name: crawlName, from: s.next, to: s.next + batch, callers: connections}
		s.next = c.to
		if _, err := c.run(ctx); err != nil {
			return err
		}
		if err := fullMemory.readAll(ctx, s.front); err != nil {
			return err
		}
		if n, err := added(); err != nil || n < batch*0.9 {
			return err
		}
	}
}

// tailRound lets the sides take turns until the node has collected its garbage often
// enough. It returns the microseconds of each side's hits.
func (b *bench) tailRound(ctx context.Context, sides []*tailSide) (times [][]float64, collections float64, err error) {
	collected, err := sides[0].node.growth("go_gc_duration_seconds_count")
	if err != nil {
		return nil, 0, err
	}
	times = make([][]float64, len(sides))
	for range tailMostTurns {
		for i, s := range sides {
			took, err := b.playTailTurn(ctx, s)
			if err != nil {
				return nil, 0, fmt.Errorf("%s: %w", s.name, err)
			}
			times[i] = append(times[i], took...)
		}
		if collections, err = collected(); err != nil || collections >= tailCollections {
			return times, collections, err
		}
	}
	return nil, 0, fmt.Errorf("the node collected its garbage only %.0f times in %s", collections, tailMostTurns*tailTurn)
}

func (b *bench) playTailTurn(ctx context.Context, s *tailSide) (times []float64, err error) {
	p := pace{Base: s.front.base, Path: s.front.path, Names: tailNames, Hits: tailHits, Misses: newNames, FirstNew: s.next, For: tailTurn}
	misses := int(tailTurn.Seconds() * newNames)
	s.next += misses
	b.cores.rest(ctx)
	before := s.front.origin.calls.Load()
	out, err := b.runPaced(ctx, p)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out, &times); err != nil {
		return nil, err
	}
	if more := int(s.front.origin.calls.Load()-before) - misses; more < 0 || !seldom(float64(more), float64(len(times))) {
		return nil, fmt.Errorf("the origin got %d calls for %d new names", misses+more, misses)
	}
	return times, nil
}
