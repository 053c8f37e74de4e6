package coverage

import (
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// MinReads is how many reads a forecast needs.
const MinReads = 15

// A span is the part of a sample that an outage would have met.
type span struct {
	moment, end time.Time
	first       int // the index of its first read
	reads       uint64
}

// spanOf takes a sample in the order of time. The observed time ends with the last read, so a pause
// changes nothing. Traffic comes in bursts, and a quarter of that time may hold a single read, or
// all but one. So within its bound, the span has between a quarter and a half of all reads.
func spanOf(s traffic.Sample) span {
	if len(s.Reads) == 0 {
		return span{}
	}
	all := s.Earlier
	for _, r := range s.Reads {
		all += r.Weight
	}
	out := span{end: s.Reads[len(s.Reads)-1].At, first: len(s.Reads)}
	bound, steady := out.end.Add(-traffic.Recent), out.end.Add(-traffic.RecentAfter(out.end.Sub(s.Began)))
	out.moment = steady
	for ; out.first > 0; out.first-- {
		r := &s.Reads[out.first-1]
		lacksReads := 4*out.reads < all && r.At.After(bound)
		inTime := r.At.After(steady) && 2*(out.reads+r.Weight) <= all
		if !lacksReads && !inTime {
			if r.At.After(out.moment) {
				out.moment = r.At
			}
			break
		}
		if out.reads += r.Weight; !r.At.After(steady) {
			out.moment = bound // until an earlier read is found
		}
	}
	return out
}
