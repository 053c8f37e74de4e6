package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"syscall"
	"time"
)

const (
	tailHits, tailMisses = 3500, 500 // a second; at twice that, a slow core cannot keep up
	tailTurn             = 3 * time.Second
	tailRounds           = 3 // at most, because they are long
)

// tailP99 returns the 99th percentile of hits beside misses, of the quickest peer over ours.
// The hits of all rounds count together, so that a rare stall has its share.
func tailP99(ctx context.Context, b *bench, s *site) (result, error) {
	first, _, err := s.storePages(ctx, pagePaths, sitePages)
	if err != nil {
		return result{}, err
	}
	collected, err := s.entrants[ourSide].node.growth("go_gc_duration_seconds_count")
	if err != nil {
		return result{}, err
	}
	sides := slices.Delete(slices.Clone(s.entrants), controlSide, controlSide+1)
	times, p99s := map[*entrant][]float64{}, map[*entrant]float64{}
	rounds := min(b.rounds, tailRounds)
	for round := range rounds {
		p := pace{Path: pagePaths + crawlFormat, Headers: browserHits.lines(), FirstStored: first, Names: sitePages,
			Hits: tailHits, Misses: tailMisses, For: tailTurn}
		p.FirstNew = s.names.successive(p.newNames())
		for _, e := range sides {
			took, err := b.playTailTurn(ctx, e, p)
			if err != nil {
				return result{}, fmt.Errorf("%s: %w", e.name, err)
			}
			times[e] = append(times[e], took...)
			p99s[e] = quantiles(times[e], 0.99)[0]
			q := quantiles(took, 0.5, 0.99, 0.999, 1)
			b.progress("  %d/%d %-30s p50 %.0f  p99 %.0f  p99.9 %.0f  worst %.0f µs", round+1, rounds, e.name, q[0], q[1], q[2], q[3])
		}
	}
	r := compareSides(s.entrants, p99s, "µs")
	collections, err := collected()
	r.note = fmt.Sprintf("garbage collections in %s: %.0f", time.Duration(rounds)*tailTurn, collections)
	b.progress("  %s; %s; %s", r.beside, r.peers, r.note)
	return r, err
}

// playTailTurn returns the microseconds of a side's hits.
func (b *bench) playTailTurn(ctx context.Context, e *entrant, p pace) (times []float64, err error) {
	syscall.Sync() // or the kernel would write the files of the last side during this turn
	b.cores.rest(ctx)
	before := e.front.origin.calls.Load()
	p.Base = e.front.base
	out, err := b.runPaced(ctx, p)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(out, &times); err != nil {
		return nil, err
	}
	calls := int(e.front.origin.calls.Load() - before)
	if more := calls - p.newNames(); more < 0 || !seldom(float64(more), float64(len(times))) {
		return nil, fmt.Errorf("the origin got %d calls for %d new names", calls, p.newNames())
	}
	return times, nil
}
