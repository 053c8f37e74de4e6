package handler

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// An offence is a request that has cost all its work, or an instance. Many clients may share an
// address, so the refusals widen only as far as the offences do:
//
//  1. From the second offence on, the address must pause with requests like those that offended.
//  2. Once three different requests have offended, it must also pause with all URLs
//     that the handler has not lately answered.
//  3. If it offends with one of the others during a pause, it must pause with all.

const (
	mostOffenders = 4096
	mostOffences  = 8 // that are remembered of one address
	variedAt      = 3
	forgetAfter   = 10 * time.Minute
	answeredSlots = 4096
)

var pauses = retry.Backoff{Min: 2 * time.Second, Max: time.Minute}

// offenders are the addresses whose requests have lately been costly.
type offenders struct {
	seed     maphash.Seed
	answered [answeredSlots]atomic.Uint64 // hashes of methods and URLs
	any      atomic.Bool

	mu  sync.Mutex // protects the field below
	all map[netip.Addr]offender
}

type offender struct {
	count    int
	offences []offence // different ones; the list never changes
	until    time.Time
	barred   bool // the pause holds for all requests
}

// An offence describes a request by what the guest has read of it, apart from the body.
type offence struct {
	target  uint64
	read    []string // as in request
	headers uint64
}

func (o *offenders) target(r *request) uint64 {
	return maphash.Comparable(o.seed, [2]string{r.call.Method(), r.call.URL()})
}

func (o *offenders) headers(r *request, names []string) uint64 {
	var h maphash.Hash
	h.SetSeed(o.seed)
	for _, name := range names {
		if name == "" {
			_, _ = h.WriteString(calls.Lines(r.call.Headers())) // a hash does not fail
			continue
		}
		for _, line := range r.call.Header(name) {
			maphash.WriteComparable(&h, [2]string{name, line})
		}
	}
	return h.Sum64()
}

// resembles reports whether a request is like one of the offences. It reads headers only for their URLs.
func (o *offenders) resembles(r *request, target uint64, offences []offence) bool {
	return slices.ContainsFunc(offences, func(f offence) bool { return f.target == target && f.headers == o.headers(r, f.read) })
}

// admit reports whether the guest may run for a request.
func (o *offenders) admit(r *request) bool {
	if !o.any.Load() {
		return true
	}
	o.mu.Lock()
	of := o.all[r.call.Client()]
	o.mu.Unlock()
	if of.count == 0 || !time.Now().Before(of.until) {
		return true
	}
	target := o.target(r)
	if of.barred || o.resembles(r, target, of.offences) {
		return false
	}
	if len(of.offences) < variedAt {
		return true
	}
	r.excused = o.answered[target%answeredSlots].Load() == target
	return r.excused
}

// note learns from a request that has ended with err, which may be nil.
func (o *offenders) note(r *request, err error) {
	target := o.target(r)
	if !r.Cost && r.Used.Exhausted(r.handler.Module) == nil {
		if slot := &o.answered[target%answeredSlots]; err == nil && slot.Load() != target {
			slot.Store(target)
		}
		return
	}
	client, now := r.call.Client(), time.Now()
	if !client.IsValid() { // it is a fixture or a sample
		return
	}
	this := offence{target, r.read, o.headers(r, r.read)}
	o.mu.Lock()
	defer o.mu.Unlock()
	of := o.all[client]
	if of.count == 0 {
		o.makeRoomLocked()
	}
	if !slices.ContainsFunc(of.offences, func(f offence) bool { return f.target == target && f.headers == this.headers }) {
		of.offences = append([]offence{this}, of.offences[:min(len(of.offences), mostOffences-1)]...)
	}
	of.barred = r.excused || of.barred && now.Before(of.until)
	if of.count, of.until = of.count+1, now; of.count > 1 {
		of.until = now.Add(pauses.After(of.count - 1))
	}
	o.all[client] = of
	o.any.Store(true)
}

func (o *offenders) makeRoomLocked() {
	if o.all == nil {
		o.all = map[netip.Addr]offender{}
	}
	for client := range o.all {
		if len(o.all) < mostOffenders {
			return
		}
		delete(o.all, client)
	}
}

func (o *offenders) forget(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.all, func(_ netip.Addr, of offender) bool { return now.Sub(of.until) > forgetAfter })
	o.any.Store(len(o.all) > 0)
}
