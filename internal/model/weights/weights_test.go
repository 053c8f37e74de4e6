package weights_test

import (
	"math"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/model/weights"
	"github.com/edgecache/edgecache/registry"
)

func TestWholeWeightsKeepTheirRatios(t *testing.T) {
	for _, c := range []struct {
		hundredths []uint32
		want       []uint16
	}{
		{[]uint32{100, 100}, []uint16{1, 1}},
		{[]uint32{1000, 2000, 0}, []uint16{10, 20, 0}},
		{[]uint32{10, 90}, []uint16{1, 9}},
		{[]uint32{150, 100}, []uint16{3, 2}},
		{[]uint32{1, 100, 33}, []uint16{1, 100, 33}},
		{[]uint32{0}, []uint16{0}},
		{[]uint32{6553500, 100}, []uint16{65535, 1}},
		{[]uint32{30000000, 10000000}, []uint16{65535, 21845}},
		{[]uint32{math.MaxUint32, 1, 0}, []uint16{65535, 1, 0}},
	} {
		var instances []registry.Instance
		for _, weight := range c.hundredths {
			instances = append(instances, registry.Instance{Weight: weight})
		}
		var got []uint16
		for _, weight := range c.hundredths {
			got = append(got, weights.Of(instances).Whole(weight))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.hundredths, got, c.want)
		}
	}
}
