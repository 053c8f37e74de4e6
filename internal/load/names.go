package load

import (
	"math"
	"math/rand/v2"
)

// A picker picks names at random. The name of rank k comes as often as k to the
// power of -zipf, as names do in practice: a few are wanted all the time, and
// most seldom. It takes the same time for any number of names (Vose's alias
// method): each name has a share of its own slot, and another name has the
// rest.
type picker struct {
	share []float64
	other []uint32
}

func newPicker(names int, zipf float64) *picker {
	p := &picker{share: make([]float64, names), other: make([]uint32, names)}
	sum := 0.0
	for i := range p.share {
		p.share[i] = math.Pow(float64(i+1), -zipf)
		sum += p.share[i]
	}
	var less, more []uint32 // names that fill less than their slot, and those that need more
	for i := range p.share {
		p.share[i] *= float64(names) / sum
		p.other[i] = uint32(i)
		if p.share[i] < 1 {
			less = append(less, uint32(i))
		} else {
			more = append(more, uint32(i))
		}
	}
	for len(less) > 0 && len(more) > 0 {
		small, big := less[len(less)-1], more[len(more)-1]
		less = less[:len(less)-1]
		p.other[small] = big
		if p.share[big] -= 1 - p.share[small]; p.share[big] < 1 {
			more = more[:len(more)-1]
			less = append(less, big)
		}
	}
	for _, i := range append(less, more...) { // what is left over comes from rounding
		p.share[i] = 1
	}
	return p
}

// pick returns the index of a name.
func (p *picker) pick(r *rand.Rand) int {
	i := r.IntN(len(p.share))
	if r.Float64() < p.share[i] {
		return i
	}
	return int(p.other[i])
}
