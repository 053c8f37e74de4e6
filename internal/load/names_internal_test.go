package load

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestNamesComeByRank(t *testing.T) {
	const names, picks = 100, 100_000
	for _, zipf := range []float64{0, 0.99, 1.1, 2} {
		p, r := newPicker(names, zipf), rand.New(rand.NewPCG(1, 2))
		got, sum := make([]float64, names), 0.0
		for range picks {
			got[p.pick(r)]++
		}
		for i := range names {
			sum += math.Pow(float64(i+1), -zipf)
		}
		for _, i := range []int{0, 1, 9, 99} {
			want := picks * math.Pow(float64(i+1), -zipf) / sum
			if math.Abs(got[i]-want) > 5*math.Sqrt(want) {
				t.Errorf("zipf %g: name %d came %g times, want about %.0f", zipf, i, got[i], want)
			}
		}
	}
}
