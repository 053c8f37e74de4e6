package load

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

// A Pass says what a cache made of the reads in one pass over a list.
type Pass struct {
	Complete bool    `json:"complete"` // each request of the list was sent
	Warms    bool    `json:"warms"`    // the forecast of a node leaves its reads out
	Reads    uint64  `json:"reads"`    // also those that failed
	Told     uint64  `json:"told"`     // answers with a Cache-Status; no others can count below
	Hits     uint64  `json:"hits"`
	Copies   uint64  `json:"copies"`             // hits, and reads with an expired copy; of a log, not the first read of a URL
	Speed    float64 `json:"speed,omitempty"`    // how much faster than the log the pass was
	LogHits  *uint64 `json:"log_hits,omitempty"` // an estimate of Hits on an empty cache at the log's own pace; only if it has times, and was not sent by them

	StoredStatuses map[int]uint64 `json:"stored_statuses"` // reads with a stored answer, by each status other than 2xx

	Passed    uint64            `json:"passed"`     // hits of reads that passed the cache in the log; they are not in Copies and LogHits
	NotStored map[string]uint64 `json:"not_stored"` // reads that left no copy to serve, by the detail of Cache-Status, or "failed"
}

// mostFollowed bounds the URLs whose copies a replay follows.
const mostFollowed = 1 << 18

// A replay counts the hits of a pass. A day that is sent in minutes lets hardly a
// copy expire, so its hit ratio flatters. The replay therefore notes at which time
// of the log each URL was fetched, and counts the hits that came after the TTL by
// that clock. Of very many URLs it follows a sample, chosen by their hash.
type replay struct {
	hasher seeded.Hasher

	mu      sync.Mutex // protects the fields below
	pass    Pass
	sent    int64
	reached time.Duration            // in the log
	fetched map[uint64]time.Duration // by the hash of a host and a target
	skipped uint64                   // a URL is followed if its hash has none of these bits
	late    uint64                   // hits that would have been misses
	early   uint64                   // first reads that found a copy from before the pass
}

func newReplay() *replay {
	return &replay{pass: Pass{NotStored: map[string]uint64{}, StoredStatuses: map[int]uint64{}}, hasher: seeded.NewHasher(), fetched: map[uint64]time.Duration{}}
}

// count counts a request. q is nil for a name, and a if the request failed and left no copy.
func (r *replay) count(q *request, method, host string, a *answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q != nil && q.logged {
		r.reached = max(r.reached, q.at)
	}
	if r.sent++; !isRead(method) {
		return
	}
	r.pass.Reads++
	if a == nil {
		r.pass.NotStored["failed"]++
	}
	if a == nil || !a.told {
		return
	}
	if a.unstored {
		why := cmp.Or(string(a.detail), "unknown")
		if r.pass.NotStored[why] == 0 && len(r.pass.NotStored) >= maxDetails {
			why = "unknown"
		}
		r.pass.NotStored[why]++
	} else if a.stored && a.status/100 != 2 {
		r.pass.StoredStatuses[a.status]++
	}
	r.pass.Told++
	if !a.asked {
		r.pass.Hits++
	}
	if q != nil && q.passed { // the cause may be a header, which the replay lacks
		if !a.asked {
			r.pass.Passed++
		}
		return
	}
	if a.hadCopy() {
		r.pass.Copies++
	}
	if q != nil && q.logged {
		r.followLocked(r.hasher.Pair(host, q.target), q.at, a)
	}
}

func (a *answer) hadCopy() bool { return !a.asked || a.expired }

func (r *replay) followLocked(key uint64, at time.Duration, a *answer) {
	if key&r.skipped != 0 {
		return
	}
	fetched, known := r.fetched[key]
	if !known && a.hadCopy() {
		r.early += r.skipped + 1
	}
	if !a.asked {
		if known && (at-fetched).Seconds() < float64(a.ttl+max(a.age, 0)) {
			return
		}
		r.late += r.skipped + 1 // it stands for the URLs that are not followed
	}
	r.fetched[key] = max(at, fetched)
	for len(r.fetched) > mostFollowed {
		r.skipped = r.skipped<<1 | 1
		maps.DeleteFunc(r.fetched, func(key uint64, _ time.Duration) bool { return key&r.skipped != 0 })
	}
}

// result returns the figures, once the drivers are done.
func (r *replay) result(o *Options, of *Result) *Pass {
	p, all := r.pass, int64(max(1, len(o.Names)))
	if o.List != nil {
		all = o.List.Requests
	}
	p.Warms = o.warms()
	p.Complete, p.Copies = r.sent >= all, p.Copies-min(p.Copies, r.early)
	if o.List != nil && o.List.SpanS > 0 {
		p.Speed = r.reached.Seconds() / max(of.Seconds, 1e-3)
		if o.Speed != 1 || of.FellBehind() {
			p.LogHits = new(p.Hits - min(p.Hits, r.late+p.Passed))
		}
	}
	return &p
}
