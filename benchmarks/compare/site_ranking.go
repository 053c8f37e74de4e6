package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// ofSite is a method that compares the servers of the plain site by something else than CPU time.
type ofSite func(context.Context, *bench, *site) (result, error)

func (f ofSite) measure(ctx context.Context, b *bench) (result, error) {
	s, err := b.openSite(ctx, plainSite)
	if err != nil {
		return result{}, err
	}
	return f(ctx, b, s)
}

// A mark is what one side has reached. The lowest is the best.
type mark struct {
	name  string
	value float64
}

// ranking lists the programs, the best first, each with its best setting.
func ranking(marks []mark, unit string) string {
	var listed []string
	seen := map[string]bool{}
	for _, m := range slices.SortedStableFunc(slices.Values(marks), byValue) {
		if program, _, _ := strings.Cut(m.name, ","); !seen[program] {
			seen[program] = true
			listed = append(listed, fmt.Sprintf("%s: %s %s", m.name, rounded(m.value), unit))
		}
	}
	return strings.Join(listed, nextPeer)
}

const nextPeer = " · "

func byValue(a, b mark) int { return cmp.Compare(a.value, b.value) }

// compareSides returns the best peer's value over ours. There is a value for each entrant but the control.
func compareSides(entrants []*entrant, values map[*entrant]float64, unit string) (r result) {
	ours := values[entrants[ourSide]]
	var peers []mark
	for _, e := range entrants[firstPeer:] {
		if e.name == otherBuildName {
			r.factor = values[e] / ours
		}
		if !e.beside {
			peers = append(peers, mark{e.name, values[e]})
		}
	}
	best := slices.MinFunc(peers, byValue).value
	r.summarise([]float64{best / ours})
	r.beside, r.peers = fmt.Sprintf("%s against %s %s", rounded(ours), rounded(best), unit), ranking(peers, unit)
	return r
}

// siteMemory returns the node's peak resident memory.
func siteMemory(_ context.Context, b *bench, s *site) (result, error) {
	peaks := map[*entrant]float64{}
	for i, peak := range peakMemory(s.entrants) {
		peaks[s.entrants[i]] = peak
		b.progress("  %-30s %5.0f MiB", s.entrants[i].name, peak)
	}
	r := compareSides(s.entrants, peaks, "MiB")
	r.summarise([]float64{peaks[s.entrants[ourSide]]})
	return r, nil
}
