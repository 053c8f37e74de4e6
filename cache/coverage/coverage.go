// Package coverage forecasts an outage by looking back: had the source failed a while ago, which of
// the reads since then would have been answered? The copies of this moment alone would flatter,
// because those very reads have made them. The package has no clock, lock or I/O.
//
//	o := LookBack(…)  chooses the moment, and unites the equal reads since then
//	o.Open(…)         returns the keys, whose Copy the cache then sets
//	o.Summarize()     adds the reads up, and says why the others would have failed
package coverage

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
)

// An Outage is one that might have been.
type Outage struct {
	// Moment is when it would have begun. Only a copy from before then answers a read.
	// If there are too few reads to look back, it is the present.
	Moment time.Time
	// OfLeaf says that the settings of a mirror are those of other nodes.
	OfLeaf bool
	// LacksRoom says that the node evicts copies for good.
	LacksRoom bool
	// Real says that the source is down now.
	Real bool
	// Mirror says what the paths of the source hold. It may be nil.
	Mirror *mirror.Options

	source   string
	now      time.Time
	span     span
	reads    []traffic.Read // of the last hour, in the order of time
	demands  []*demand
	clones   clones
	history  history
	others   []traffic.Read
	requests uint64 // of the last hour
}

// A demand stands for equal reads of clients. They are answered if each of their keys has a copy.
// Only the reads that a handler answers have several.
type demand struct {
	keys          []*Key
	reads, misses float64
	newest        traffic.Request
}

// A Key stands for the equal reads of one name.
type Key struct {
	Name   string        // in the cache; "": the list of names
	MaxAge time.Duration // below 0: any
	// Follows says that the name is new only because the source has changed since the moment. In the outage,
	// clients would have asked for an earlier name, so it does not matter since when this one has a copy.
	Follows bool
	// Headers choose among the responses of the name's URL.
	Headers traffic.Headers
	// StrangersCopy is [traffic.Details.StrangersCopy] of the last read that had one. A hit has none.
	StrangersCopy string
	Copy

	id              int
	settled         bool // no copy could answer it
	samples, misses int
	wasNew          bool // its first read found no copy
	wasAbsent       bool
	whyNoCopy       string          // see [traffic.Details]
	newest          traffic.Request // its last read
	at              time.Time       // of that read
	shortestPause   time.Duration   // between two reads
	place           uint64          // of the last read, see [history]
}

// A Copy is what the outage would have found of a key.
type Copy struct {
	Cause Cause         // why the read would have failed; "": it would have been answered
	Left  time.Duration // for how much longer

	// Only a response has these.
	Status  int
	TTL     time.Duration
	Expires bool // nothing but the end of its TTL makes a read wait, and the node could renew it alone
}

// LookBack returns the outage of a source. own are its sample and those of the merges that it is a
// part of. others are those of the mirrors whose handlers may fetch from it.
func LookBack(source string, now time.Time, own, others []traffic.Sample) *Outage {
	o := &Outage{source: source, now: now, history: history{}, clones: newClones()}
	all := o.gather(own, others)
	slices.SortStableFunc(all.Reads, func(a, b traffic.Read) int { return a.At.Compare(b.At) })
	o.reads, o.span = all.Reads, spanOf(all)
	from := o.span.first
	if o.Moment = o.span.moment; o.span.reads < MinReads {
		o.Moment, from = now, 0
	}
	u := uniter{Outage: o, keys: map[identity]*Key{}, demands: map[string]*demand{}}
	lasting, view := lastingDetours(all.Reads), lastView(all.Reads)
	var place uint64
	for i, r := range all.Reads {
		place += r.Weight
		parts := partsOf(&r.Request)
		for _, part := range parts {
			o.history.note(&part, place, i < o.span.first)
			o.clones.note(&part, r.Client, place, i < o.span.first)
		}
		if i >= from || lasting[i] || i == view {
			u.add(&r, parts, place)
		}
	}
	for _, k := range u.keys {
		k.Follows = o.clones.following[k.Name]
	}
	o.requests += place
	return o
}

// gather returns the reads that need the source, each with only those fetches that do.
func (o *Outage) gather(own, others []traffic.Sample) (all traffic.Sample) {
	for i, s := range slices.Concat(own, others) {
		isOwn, before := i < len(own), len(all.Reads)
		for _, r := range s.Reads {
			if o.narrow(&r.Request, isOwn) {
				all.Reads = append(all.Reads, r)
			}
		}
		if len(all.Reads) > before {
			all.Earlier += s.Earlier * uint64(len(all.Reads)-before) / uint64(len(s.Reads))
			if all.Began.IsZero() || s.Began.Before(all.Began) {
				all.Began = s.Began
			}
		}
		if isOwn {
			o.others = append(o.others, s.Others...)
		}
	}
	for _, r := range o.others {
		o.requests += r.Weight
	}
	return all
}

// narrow leaves out the fetches from other sources, and reports whether the read still needs this one.
func (o *Outage) narrow(r *traffic.Request, isOwn bool) bool {
	d := r.Detail()
	if d.Fetches == nil || isOwn && r.Reason == traffic.ReasonHandler {
		return isOwn
	}
	d.Fetches = slices.DeleteFunc(slices.Clone(d.Fetches), func(f traffic.Request) bool { return f.Source != o.source })
	if r.Details = &d; !isOwn {
		r.Reason = "" // the forecast of the handler's own mirror has its failures
	}
	return len(d.Fetches) > 0
}

// partsOf returns the requests that have looked for a copy on behalf of a read.
func partsOf(r *traffic.Request) []traffic.Request {
	if fetches := r.Detail().Fetches; fetches != nil && r.Reason != traffic.ReasonHandler {
		return fetches
	}
	return []traffic.Request{*r}
}

// An identity is equal for the reads that fare alike.
type identity struct {
	name, reason string
	maxAge       time.Duration
	keptSince    time.Time
	variant      uint64
	needs        traffic.Settings
	unmet        bool
	absent       bool
	hasSpare     bool // it has passed, and may get the stranger's copy
	detour       traffic.Detour
	headers      traffic.Headers
}

type uniter struct {
	*Outage
	keys    map[identity]*Key
	demands map[string]*demand
}

func (u *uniter) add(r *traffic.Read, parts []traffic.Request, place uint64) {
	var keys []*Key
	var id []byte
	missed := false
	for _, part := range parts {
		k := u.keyOf(&part)
		k.note(&part, r.At, place)
		keys, id, missed = append(keys, k), fmt.Appendf(id, "%d ", k.id), missed || isMiss(part.Outcome)
	}
	name := fmt.Sprint(string(id), isView(&r.Request), r.Name)
	d := u.demands[name]
	if d == nil {
		d = &demand{keys: keys}
		u.demands[name], u.Outage.demands = d, append(u.Outage.demands, d)
	}
	d.newest = r.Request
	if d.reads += float64(r.Weight); missed {
		d.misses += float64(r.Weight)
	}
}

func (u *uniter) keyOf(r *traffic.Request) *Key {
	d := r.Detail()
	id := identity{name: r.Name, reason: r.Reason, maxAge: -1, keptSince: d.KeptSince, variant: d.Variant, needs: d.Needs, unmet: r.Unmet, headers: r.Headers}
	id.hasSpare, id.absent = r.Reason != "" && d.StrangersCopy != "", d.Absent
	if r.HasMaxAge {
		id.maxAge = r.MaxAge
	}
	if r.Detour != nil {
		id.detour = *r.Detour
	}
	k := u.keys[id]
	if k == nil {
		k = &Key{Name: r.Name, MaxAge: id.maxAge, Headers: r.Headers, id: len(u.keys), wasNew: r.Outcome == traffic.Miss && !r.Held, shortestPause: math.MaxInt64}
		if k.settled = d.KeptUntil.IsZero() && d.StrangersCopy == "" && !mayHaveCopy(r); k.settled {
			k.Cause = Cause(r.Reason)
		}
		if r.Detour != nil {
			k.settled, k.Cause = true, PastMirror
		}
		if d.Absent {
			k.settled, k.Cause = true, Absent
		}
		u.keys[id] = k
	}
	return k
}

func (k *Key) note(r *traffic.Request, at time.Time, place uint64) {
	k.shortestPause = min(k.shortestPause, at.Sub(k.at))
	k.newest, k.at, k.place = *r, at, place
	if d := r.Detail(); d.WhyNoCopy != nil {
		k.StrangersCopy, k.whyNoCopy = d.StrangersCopy, d.WhyNoCopy()
	}
	if r.Outcome != traffic.Error {
		k.wasAbsent = r.Outcome == traffic.Negative
	}
	if k.samples++; isMiss(r.Outcome) {
		k.misses++
	}
}

// mayHaveCopy reports whether a copy of its name could answer a request. It may although the request has passed,
// as one for a range does while the whole body is fetched.
func mayHaveCopy(r *traffic.Request) bool {
	named := r.URL && strings.Contains(r.Name, "#")
	fitsNoCopy := r.Unmet || r.Reason == string(mirror.ReasonVary) || r.Reason == traffic.ReasonName
	return r.Reason == "" || named && !fitsNoCopy
}

func isMiss(o traffic.Outcome) bool {
	return o != traffic.Hit && o != traffic.Stale && o != traffic.Negative
}

// Open returns the keys that a copy could answer, and that isOpen chooses. If a check is too costly
// for all, it returns those of at most n kinds of reads, which take over the weight of the others.
// That sample is systematic, so a read with an nth of the weight is always in it.
func (o *Outage) Open(n int, isOpen func(*Key) bool) (keys []*Key) {
	chosen := func(k *Key) bool { return !k.settled && isOpen(k) }
	var open []*demand
	for _, d := range o.demands {
		if d.reads > 0 && slices.ContainsFunc(d.keys, chosen) {
			open = append(open, d)
		}
	}
	seen := map[*Key]bool{}
	for _, d := range thinApart(open, n) {
		for _, k := range d.keys {
			if chosen(k) && !seen[k] {
				seen[k], keys = true, append(keys, k)
			}
		}
	}
	return keys
}

func thin(all []*demand, n int) (kept []*demand) {
	if len(all) <= n {
		return all
	}
	step := total(all, readsOf) / float64(n)
	ahead := step / 2
	for _, d := range all {
		var reads float64
		for ahead -= d.reads; ahead < 0; ahead += step {
			reads += step
		}
		if reads > 0 {
			kept = append(kept, d)
		}
		d.misses, d.reads = d.misses*reads/d.reads, reads
	}
	return kept
}

// WasAbsent reports whether the last answer has said that the name does not exist.
func (k *Key) WasAbsent() bool { return k.wasAbsent }

// UsesName reports whether a copy of Name could answer the reads. Otherwise only StrangersCopy could.
func (k *Key) UsesName() bool { return mayHaveCopy(&k.newest) }

// PassedForCredentials reports whether Name is that of the visitors without credentials.
func (k *Key) PassedForCredentials() bool { return k.newest.Reason == "credentials" }

// Kept returns from and until when a proxy has a copy of its own, or zero times.
func (k *Key) Kept() (since, until time.Time) {
	d := k.newest.Detail()
	return d.KeptSince, d.KeptUntil
}

func (k *Key) hasFailed() bool { return k.newest.Outcome == traffic.Error }
