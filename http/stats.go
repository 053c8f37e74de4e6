package http

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// A class is a group of routes that are counted together.
type class uint8

const (
	classOther class = iota // there is no such route
	classLookup
	classList
	classBatch
	classWatch
	classHealth
	classFace // another protocol
	classAdmin
	classWrite
	classes
)

// classNames has the values of the metrics' label `route`, by class.
var classNames = [classes]string{"other", "lookup", "list", "batch", "watch", "health", "face", "admin", "write"}

// latencyBuckets is the number of buckets in the histogram. Bucket i counts the
// calls that took less than 2^i microseconds, and the last bucket counts all
// longer ones.
const latencyBuckets = 24

// sampled is how many calls come to each one that is timed.
const sampled = 64

// A shard is one set of counters. There are several, so that processors rarely
// write to the same cache line.
type shard struct {
	requests [classes][6]atomic.Uint64 // by status / 100
	latency  [latencyBuckets]atomic.Uint64
	lookups  [latencyBuckets]atomic.Uint64 // the part of latency that is of lookups which wait for no change
	micros   atomic.Uint64                 // the sum of the calls that were timed
	_        [64]byte
}

func (s *shard) count(c class, status int) {
	s.requests[c][min(status/100, 5)].Add(1)
}

func (s *shard) time(d time.Duration, lookup bool) {
	us := uint64(max(d.Microseconds(), 0))
	bucket := min(bits.Len64(us), latencyBuckets-1)
	s.latency[bucket].Add(1)
	if lookup {
		s.lookups[bucket].Add(1)
	}
	s.micros.Add(us)
}

// counters are for events that are so rare that one counter is enough for all
// processors.
type counters struct {
	malformed, limited, panics, refused atomic.Uint64
	watches                             atomic.Int64
}

// Stats are totals since the server was made, apart from those below
// Panics, which tell the present state.
type Stats struct {
	Requests    []RequestCount
	Latency     Latency
	Malformed   uint64 // requests that could not be read, or that checkShape refused; each closed its connection
	Limited     uint64 // requests that were answered with status 429
	Refused     uint64 // connections that were refused because there were too many
	Dropped     uint64 // clients that stalled, and lost their connections when the budget for that was spent
	Panics      uint64 // handlers that panicked; the client got status 500
	Connections int64  // connections that are open now, on both ports
	Waiters     int64  // lookups and watches that wait for changes now
	Watches     int64  // watches that are open now
	Stalled     int    // the bytes that count against that budget now

	DataCertificate, AdminCertificate time.Time // when the certificate of the port ends; zero: no TLS
}

// A RequestCount counts the answers of a class of routes: lookup, list, batch,
// watch, health, face, admin, write or other. Status is the first digit of the
// status code.
type RequestCount struct {
	Route  string
	Status int
	Count  uint64
}

// A Latency is a histogram of the time that handlers took, including the time
// that they waited. Only one call in 64 is timed, so the real numbers are 64
// times as great. Buckets[i] counts the calls below 2^i microseconds, and the
// last bucket all longer ones. The buckets are not cumulative.
type Latency struct {
	Buckets [latencyBuckets]uint64
	Sum     time.Duration
}

// Estimated returns the histogram of all calls, as the timed ones suggest it.
func (l Latency) Estimated() Latency {
	for i := range l.Buckets {
		l.Buckets[i] *= sampled
	}
	l.Sum *= sampled
	return l
}

// Stats returns a copy of the counters.
func (s *Server) Stats() Stats {
	out := Stats{
		Malformed: s.counters.malformed.Load(), Limited: s.counters.limited.Load(),
		Refused: s.counters.refused.Load(), Panics: s.counters.panics.Load(),
		Connections: s.connections(),
		Waiters:     s.data.waiters.Load() + s.admin.waiters.Load(), Watches: s.counters.watches.Load(),
		DataCertificate: s.data.certificateEnd(), AdminCertificate: s.admin.certificateEnd(),
	}
	out.Stalled, out.Dropped = s.stalls.Stats()
	for c := range classes {
		for status := range 6 {
			var n uint64
			for i := range s.shards {
				n += s.shards[i].requests[c][status].Load()
			}
			if n > 0 {
				out.Requests = append(out.Requests, RequestCount{classNames[c], status, n})
			}
		}
	}
	var micros uint64
	for i := range s.shards {
		for b := range out.Latency.Buckets {
			out.Latency.Buckets[b] += s.shards[i].latency[b].Load()
		}
		micros += s.shards[i].micros.Load()
	}
	out.Latency.Sum = time.Duration(micros) * time.Microsecond
	return out
}
