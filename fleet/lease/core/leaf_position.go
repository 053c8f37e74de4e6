package core

import (
	"cmp"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// mostPlaces is how many frames may overtake a copy.
const mostPlaces = 4096

// places remember where the leaf was before each frame that has moved it. A stamp is
// the number of frames that the parent had sent before it read a copy.
type places struct {
	received uint64 // frames on this connection
	least    uint64 // lower stamps cannot be placed
	list     []place
}

type place struct {
	frame uint64
	asOf  registry.Position
	known bool
}

func (p *places) begin() { p.least, p.list = p.received, nil }

func (p *places) note(asOf registry.Position, known bool) {
	if len(p.list) == mostPlaces {
		p.least, p.list = p.list[0].frame, p.list[1:]
	}
	p.list = append(p.list, place{p.received, asOf, known})
}

// Position returns the position up to which a copy with this stamp considers the leaf's
// invalidations. If ok is false, the copy may lack any of them, and is not fresh.
func (l *Leaf) Position(stamp uint64) (asOf registry.Position, ok bool) {
	if !l.welcomed || stamp < l.places.least {
		return 0, false
	}
	list := l.places.list
	i, _ := slices.BinarySearchFunc(list, stamp+1, func(p place, frame uint64) int { return cmp.Compare(p.frame, frame) })
	if i < len(list) {
		return list[i].asOf, list[i].known
	}
	return l.position()
}

// position returns the position before the first invalidation that the parent lacks.
func (l *Leaf) position() (asOf registry.Position, ok bool) {
	first := min(l.host.Position()+1, l.outbox.firstUntaken())
	if len(l.ahead) > 0 {
		first = min(first, l.aheadAt)
	}
	if l.withdrawn != 0 {
		first = min(first, l.withdrawnAt)
	}
	if first == 0 {
		return 0, false
	}
	return first - 1, true
}
