// Package weights turns the weights of instances, which count in hundredths, into
// the whole numbers that SRV records and Consul's API have.
package weights

import (
	"math"

	"github.com/edgecache/edgecache/registry"
)

// A Scale converts the weights of one service, and keeps their ratios.
type Scale struct{ times, per uint64 }

// Of returns the scale for all instances of a record, so that the weight of one
// does not depend on which others an answer selects. Whole weights stay as they
// are. Fractions are multiplied by the least factor that makes all whole: 0.1 and
// 0.9 become 1 and 9. If the greatest would exceed 65535, all shrink in proportion.
func Of(instances []registry.Instance) Scale {
	unit, greatest := uint64(registry.DefaultWeight), uint64(0)
	for i := range instances {
		weight := uint64(instances[i].Weight)
		greatest = max(greatest, weight)
		for weight > 0 { // Euclid's algorithm
			unit, weight = weight, unit%weight
		}
	}
	if greatest/unit > math.MaxUint16 {
		return Scale{math.MaxUint16, greatest}
	}
	return Scale{1, unit}
}

// Whole converts the weight of one of those instances. Only 0 becomes 0, because
// that takes no traffic.
func (s Scale) Whole(hundredths uint32) uint16 {
	if hundredths == 0 {
		return 0
	}
	return uint16(max((uint64(hundredths)*s.times+s.per/2)/s.per, 1))
}
