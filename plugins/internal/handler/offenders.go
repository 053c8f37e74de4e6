package handler

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// An offence is a request that has failed at the cost of all its work, or of an instance. From the second
// one on, that same request must pause. No other request does, because the cause may be a page of the
// origin, and many clients may share an address. Other addresses do not either, because the cause may
// be the request's body or its credential.

const (
	mostOffenders = 4096
	forgetAfter   = 10 * time.Minute
)

var pauses = retry.Backoff{Min: 2 * time.Second, Max: time.Minute}

// offenders are the requests that have lately been offences.
type offenders struct {
	seed maphash.Seed
	any  atomic.Bool

	mu  sync.Mutex // protects the field below
	all map[target]offender
}

type target struct {
	client netip.Addr
	hash   uint64 // of the method and the URL
}

// An offender is the last offence with a target.
type offender struct {
	read    []string // as in request
	headers uint64   // the hash of their values
	count   int      // of the offences with that target
	until   time.Time
}

func (o *offenders) target(r *request) target {
	return target{r.call.Client(), maphash.Comparable(o.seed, [2]string{r.call.Method(), r.call.URL()})}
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

// admit reports whether the guest may run for a request. It reads headers only during a pause.
func (o *offenders) admit(r *request) bool {
	if !o.any.Load() {
		return true
	}
	at := o.target(r)
	o.mu.Lock()
	last := o.all[at]
	o.mu.Unlock()
	return !time.Now().Before(last.until) || last.headers != o.headers(r, last.read)
}

// note learns from a request that has ended with err, which may be nil.
func (o *offenders) note(r *request, err error) {
	offends := err != nil && (r.Cost || r.Used.Exhausted(r.handler.Module) != nil)
	if !offends || !r.call.Client().IsValid() { // a fixture or a sample has no client
		return
	}
	at, this := o.target(r), offender{read: r.read, headers: o.headers(r, r.read), until: time.Now()}
	o.mu.Lock()
	defer o.mu.Unlock()
	if this.count = o.all[at].count + 1; this.count > 1 {
		this.until = this.until.Add(pauses.After(this.count - 1))
	} else {
		o.makeRoomLocked()
	}
	o.all[at] = this
	o.any.Store(true)
}

func (o *offenders) makeRoomLocked() {
	if o.all == nil {
		o.all = map[target]offender{}
	}
	for at := range o.all {
		if len(o.all) < mostOffenders {
			return
		}
		delete(o.all, at)
	}
}

func (o *offenders) forget(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.all, func(_ target, of offender) bool { return now.Sub(of.until) > forgetAfter })
	o.any.Store(len(o.all) > 0)
}
