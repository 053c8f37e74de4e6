package cache

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// A class tells whether a registry has a name.
type class uint8

const (
	classDown class = iota
	classAbsent
	classFound
)

// found is what one registry contributes to a lookup.
type found struct {
	atRest bool // the lookup does not count as a use of the entry

	class     class
	entry     *entry           // for classFound and classAbsent; nil if a list of names proves the absence
	rec       *registry.Record // for classFound
	index     uint64
	earlier   uint64 // for classAbsent: the highest index of the absences in the registries before
	age, ttl  time.Duration
	left      time.Duration // see registry.Answer
	bound     time.Duration // see registry.Answer
	limited   bool
	stale     bool
	hit       bool
	stored    bool
	collapsed bool
	fwd       registry.Forward
	fwdStatus int
	details   registry.Details
	err       error // for classDown: an *UpstreamError or a sentinel of package registry
	retryIn   time.Duration
	withheld  bool // for classDown: only the query keeps the registry's record out, so no answer without it will do
}

// serve fills f from an entry whose state allows it to be served.
func (f *found) serve(e *entry, v freshness.Verdict) {
	f.class, f.entry, f.rec, f.index = classFound, e, e.rec, e.index
	f.age, f.ttl, f.stale = v.Age, v.TTL, v.State != freshness.Fresh
	f.left, f.limited = e.windows.Left(v)
	f.bound = e.windows.Serve
	if e.flags.Load()&passing != 0 {
		f.ttl, f.left, f.limited = min(f.ttl, 0), 0, true
	}
	if e.rec == nil {
		f.class = classAbsent
		f.details |= registry.DetailNegative
	}
	if e.mode() > registry.ModeNone {
		f.details |= registry.DetailInvalidated
	}
	if e.empties > 0 {
		f.details |= registry.DetailEmptyUnconfirmed
	}
	if e.partial {
		f.details |= registry.DetailPartial
	}
	if e.unsynced {
		f.details |= registry.DetailUnsynced
	}
	if e.disk {
		f.details |= registry.DetailDisk
	}
}

// share combines two absences. The name is absent only as long as both are
// fresh, so f gets the greater age and the lesser TTL.
func (f *found) share(other *found) {
	if other.class == classAbsent {
		f.earlier = max(other.earlier, other.index)
		f.age, f.ttl, f.stale = max(f.age, other.age), min(f.ttl, other.ttl), f.stale || other.stale
	}
}

// unasked reports whether no answer of the registry went into f.
func (f *found) unasked() bool { return f.hit || f.class == classDown && f.fwdStatus == 0 }

func (f *found) fail(err error, retryIn time.Duration) {
	f.class, f.err, f.retryIn = classDown, err, max(retryIn, 0)
}

// tooOld notes, if usable is set, that e may be served, but is older than the
// query allows.
func (f *found) tooOld(e *entry, usable bool) {
	if usable {
		f.err, f.withheld = onlyTooOld{cmp.Or(f.err, registry.ErrTooOld)}, e.rec != nil
	}
}

// onlyTooOld is a failure that matches [registry.ErrTooOld]. It has only the text of its
// cause, because the lookup's error says the rest.
type onlyTooOld struct{ error }

func (e onlyTooOld) Unwrap() []error { return []error{registry.ErrTooOld, e.error} }

// notCached notes that the query forbids the fetch which an answer needs. A
// caller who will ask again gets a whole answer then, unless the registry is down.
func (f *found) notCached(u *upstream, q *registry.Query) {
	f.fail(registry.ErrNotCached, 0)
	f.withheld = q.Tentative && !u.health.Open()
}

// answer returns f as the answer to a lookup in registry u.
func (f *found) answer(u *upstream) registry.Answer {
	return registry.Answer{Record: f.rec, Kind: u.Kind, Index: f.index, Age: f.age, TTL: f.ttl, Stale: f.stale,
		Hit: f.hit, Stored: f.stored, Collapsed: f.collapsed, Fwd: f.fwd, FwdStatus: f.fwdStatus, Details: f.details,
		Limited: f.limited, Left: f.left, Bound: f.bound}
}

// outcome returns what the registry said, for the details of a LookupError.
func (f *found) outcome(name string) registry.Outcome {
	switch f.class {
	case classFound:
		return registry.Outcome{Registry: name, Outcome: "found"}
	case classAbsent:
		return registry.Outcome{Registry: name, Outcome: "absent"}
	}
	return registry.Outcome{Registry: name, Outcome: "down", Err: f.err}
}

// failure returns the error of a lookup that did not find the name.
func (f *found) failure(name, registryName string) error {
	return &registry.LookupError{Name: strings.Clone(name), Err: f.sentinel(), RetryAfter: f.retryIn,
		Registries: []registry.Outcome{f.outcome(registryName)}}
}

// sentinel returns the error of package registry that tells why the name was
// not found.
func (f *found) sentinel() error {
	if f.class == classAbsent {
		return registry.ErrNotFound
	}
	for _, s := range []error{registry.ErrTooOld, registry.ErrNotCached, registry.ErrRateLimited} {
		if errors.Is(f.err, s) {
			return s
		}
	}
	if up, ok := errors.AsType[*registry.UpstreamError](f.err); ok && up.Timeout {
		return registry.ErrRegistryTimeout
	}
	return registry.ErrRegistryFailed
}

// serveStale answers from an entry without the registry's confirmation.
func (f *found) serveStale(e *entry, v freshness.Verdict, now time.Duration, d registry.Details) {
	e.countHit(now)
	f.serve(e, v)
	f.hit, f.stale = true, true
	f.details |= d
}

// add includes the age, the staleness and the details of a part in f.
func (f *found) add(p *found) {
	f.stale = f.stale || p.stale
	f.age, f.ttl = max(f.age, p.age), min(f.ttl, p.ttl)
	if p.limited && (!f.limited || p.left < f.left) {
		f.limited, f.left = true, p.left
	}
	if p.bound > 0 && (f.bound == 0 || p.bound < f.bound) {
		f.bound = p.bound
	}
	f.details |= p.details
	f.stored, f.collapsed = f.stored || p.stored, f.collapsed || p.collapsed
	f.fwd, f.fwdStatus = max(f.fwd, p.fwd), max(f.fwdStatus, p.fwdStatus)
	f.entry = p.entry
}

// noteDown keeps in f the first failure of a lookup, with the shortest pause that
// any of them asks for.
func (f *found) noteDown(other *found, first bool) {
	if first {
		*f = *other
	} else if other.retryIn > 0 && other.retryIn < f.retryIn {
		f.retryIn = other.retryIn
	}
}
