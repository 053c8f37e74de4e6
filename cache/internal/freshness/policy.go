package freshness

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A Policy is the configuration of one registry.
type Policy struct {
	TTL, StaleWhileRevalidate, StaleIfError Setting
	NegativeTTL, FallbackTTL                time.Duration

	// HTTP says that the records are a mirror's responses, to which RFC 9111 applies.
	// Their directives are final, and StaleIfError counts from the end of the TTL.
	HTTP bool
}

// A Setting is one configured window.
type Setting struct {
	Value time.Duration
	Fixed bool // it is set on the registry itself, and so wins over an answer's directive
}

// DefaultStaleIfError is the bound on the age of answers if the operator sets none.
const DefaultStaleIfError = 24 * time.Hour

// These bound the windows that an answer may ask for.
const (
	minDirectiveTTL = time.Second
	maxDirective    = 24 * time.Hour
)

func (s Setting) yieldsTo(directive time.Duration) bool { return !s.Fixed && directive >= 0 }

func (s Setting) or(directive, minimum time.Duration) time.Duration {
	if s.yieldsTo(directive) {
		return min(max(directive, minimum), maxDirective)
	}
	return s.Value
}

// Windows returns the windows of an entry. StaleIfError bounds them all, and if it is 0,
// the TTL does.
func (p *Policy) Windows(b Basis) Windows {
	w, relay := p.own(b), b.Relay
	if relay != nil && relay.Parent { // a leaf starts no TTL
		w = relay.Windows
	}
	ttl := w.Fresh
	if b.Unfollowed {
		w.Fresh = min(w.Fresh, jittered(p.FallbackTTL, b.Jitter))
	}
	bound := p.StaleIfError.Value
	switch {
	case relay == nil:
	case relay.Parent:
		bound = p.boundBehindCache(w.Serve)
	case relay.Watched:
		if !b.Unfollowed && w.Ends == 0 {
			w.extend(relay.Fresh)
		}
	case w.Ends == 0:
		if !p.TTL.Fixed {
			w.extend(min(relay.Fresh, relay.Age+w.Fresh))
		}
		needed := relay.Age + p.TTL.Value
		if !p.StaleIfError.Fixed {
			w.Serve = max(w.Serve, needed)
		}
		if w.Fresh > bound {
			needed = max(needed, w.Revalidate)
		}
		bound = p.boundBehindCache(needed)
	}
	if p.StaleIfError.Value == 0 {
		bound = max(ttl, w.Fresh)
	}
	if b.Provisional {
		w.Fresh = min(w.Fresh, provisionalTTL)
	}
	if b.Spare {
		w.Fresh = 0
	}
	if b.Cutoff > 0 {
		w.Fresh = min(w.Fresh, b.Cutoff)
	}
	switch {
	case !p.HTTP:
		w.Fresh, w.Revalidate, w.Serve = min(w.Fresh, bound), min(w.Revalidate, bound), min(w.Serve, bound)
	case b.Directives != nil: // a shorter TTL allows no more stale time than the origin does
		w.Revalidate = w.Fresh + max(b.Directives.StaleWhileRevalidate, 0)
	}
	return w
}

// own returns the windows of an answer that has just come from the registry itself.
func (p *Policy) own(b Basis) Windows {
	d := b.Directives
	switch {
	case d == nil: // an absence is never stale, or a new service would stay invisible
		ttl := jittered(p.Bounded(p.NegativeTTL), b.Jitter)
		return Windows{Fresh: ttl, Revalidate: ttl, Serve: ttl}
	case p.HTTP:
		ttl, onError := max(d.TTL, 0), d.StaleIfError
		if onError < 0 {
			onError = p.StaleIfError.Value
		}
		revalidate := ttl + max(d.StaleWhileRevalidate, 0)
		return Windows{Fresh: ttl, Revalidate: revalidate, Serve: max(ttl+onError, revalidate)}
	}
	w := Windows{Fresh: jittered(p.Bounded(p.TTL.or(d.TTL, minDirectiveTTL)), b.Jitter), Serve: p.StaleIfError.Value}
	w.Revalidate = w.Fresh + p.StaleWhileRevalidate.or(d.StaleWhileRevalidate, 0)
	switch {
	case d.Expires > 0: // these are limits, which no setting extends
		w.Fresh, w.Revalidate, w.Ends = min(w.Fresh, d.Expires), min(w.Revalidate, d.Expires), d.Expires
		if d.StaleIfError >= 0 {
			w.Serve = min(w.Serve, d.StaleIfError)
		} else { // only the answer itself can allow a value to outlive its end
			w.Serve = min(w.Serve, d.Expires)
		}
	case p.StaleIfError.yieldsTo(d.StaleIfError):
		w.Serve = p.StaleIfError.or(d.StaleIfError, 0)
		w.OnError = w.Fresh + w.Serve // as RFC 5861 counts it
		if !p.StaleWhileRevalidate.Fixed && d.StaleWhileRevalidate < 0 {
			w.Revalidate = min(w.Revalidate, w.OnError)
		}
	}
	w.Serve = max(w.Serve, w.Revalidate)
	return w
}

func jittered(ttl time.Duration, share float64) time.Duration {
	return ttl - time.Duration(float64(ttl)*share)
}

// boundBehindCache returns the bound on the age of an answer that a cache in
// between wants served up to some age. A CDN keeps a document for days, and that is
// no outage. So the bound yields, unless the operator has asked for it.
func (p *Policy) boundBehindCache(wanted time.Duration) time.Duration {
	if s := p.StaleIfError; s.Fixed || s.Value < DefaultStaleIfError {
		return s.Value
	}
	return max(p.StaleIfError.Value, wanted)
}

// Bounded returns an age, or the operator's bound on all ages if that is lower.
func (p *Policy) Bounded(age time.Duration) time.Duration {
	if p.HTTP || p.StaleIfError.Value == 0 {
		return age
	}
	return min(age, p.StaleIfError.Value)
}

// Settle returns the directives with which a record is stored. A value that
// expires gets all its windows, because its form on disk and between nodes has
// nothing else.
func (p *Policy) Settle(d registry.Freshness) registry.Freshness {
	if d.Expires > 0 {
		w := p.Windows(Basis{Directives: &d})
		if d.StaleIfError < 0 {
			d.StaleIfError = d.Expires
		}
		// The operator's bound stays out of the last window, because it may yet be raised.
		d.TTL, d.StaleWhileRevalidate, d.StaleIfError = w.Fresh, w.Revalidate-w.Fresh, max(d.StaleIfError, w.Serve)
	}
	return d
}

// Evaluate returns the verdict on an entry.
func (p *Policy) Evaluate(f *Facts) Verdict {
	v := Verdict{State: p.state(f), Age: f.Age, TTL: f.Fresh - f.Age}
	switch {
	case v.State != Fresh:
		v.Reason, v.TTL = p.reason(f, v.State), min(v.TTL, 0)
	case f.Watched && !f.Absent: // an absence ends with its TTL, even if a watch is live
		v.TTL = max(v.TTL, p.Bounded(f.Age+f.WatchLeft)-f.Age)
	}
	return v
}

func (p *Policy) state(f *Facts) State {
	contradicted := f.Empty || f.Behind || f.StaleUpstream
	switch {
	case f.Invalidated == registry.ModeHard:
		return Expired
	case f.Absent:
		if f.Invalidated == registry.ModeNone && f.Age <= f.Fresh && !contradicted {
			return Fresh
		}
		return Expired
	case p.HTTP:
		return httpState(f)
	case p.tooOld(f):
		return Expired
	case f.Invalidated == registry.ModeVerify, f.Ended(f.Age), f.Reconfigured && !contradicted:
		return Fallback
	case f.Invalidated == registry.ModeSoft, contradicted:
		return Stale
	case !f.FromDisk && (f.Watched || f.Age <= f.Fresh):
		return Fresh
	case f.Age <= f.Revalidate:
		return Stale
	}
	return Fallback
}

// tooOld reports whether the age alone forbids to serve a record. A live watch
// outlasts the windows, but not the operator's bound.
func (p *Policy) tooOld(f *Facts) bool {
	if f.Watched {
		return f.Age > f.Serve && f.Age > p.Bounded(f.Age)
	}
	forbidden := f.Failing && f.OnError > 0 && f.Age > f.OnError
	return f.Age > f.Serve || forbidden
}

// httpState serves nothing stale unless the origin allows that. A window of 0 holds
// no age at all.
func httpState(f *Facts) State {
	outdated := f.Invalidated == registry.ModeVerify || f.Reconfigured || f.StaleUpstream
	switch {
	case f.Age >= f.Serve:
		return Expired
	case outdated, f.Age >= f.Revalidate:
		if f.MustRevalidate {
			return Expired
		}
		return Fallback
	case f.Invalidated == registry.ModeSoft, f.Age >= f.Fresh:
		return Stale
	}
	return Fresh
}

// reason returns what weighs most against an entry that is not fresh.
func (p *Policy) reason(f *Facts, s State) Reason {
	switch {
	case f.Invalidated > registry.ModeNone:
		return Invalidated
	case f.Ended(f.Age):
		return ValueExpired
	case f.Empty:
		return EmptyUnconfirmed
	case f.Behind:
		return RegistryBehind
	case f.Partial:
		return Partial
	case f.StaleUpstream:
		return StaleUpstream
	case f.Reconfigured:
		return Reconfigured
	case s == Expired && !f.Absent:
		return TooOld
	case f.FromDisk && !p.HTTP:
		return FromDisk
	}
	return PastTTL
}

// FreshBy names what sets the end of an entry's freshness, as [registry.Bound] does.
func (p *Policy) FreshBy(b Basis, v Verdict) string {
	w := p.Windows(b)
	switch {
	case v.TTL > w.Fresh-v.Age:
		return "watch"
	case w.Ends > 0 && w.Fresh == w.Ends:
		return "expiry"
	case b.Provisional, b.Relay != nil && b.Relay.Settled > 0:
		return "provisional"
	case b.Unfollowed, b.Spare, b.Cutoff > 0 && w.Fresh == b.Cutoff:
		return "unfollowed"
	case b.Relay != nil && b.Relay.Watched:
		return "watch"
	case b.Directives == nil:
		return "negative_ttl"
	}
	switch ttl := p.TTL.or(b.Directives.TTL, minDirectiveTTL); {
	case p.Bounded(ttl) < ttl:
		return "stale_if_error"
	case ttl != p.TTL.Value:
		return "wish"
	}
	return "ttl"
}

// ServedUpTo returns the age up to which a record is served while its registry
// fails, and names what sets that, as [registry.Bound] does.
func (p *Policy) ServedUpTo(w Windows) (age time.Duration, by string) {
	bounded := !p.HTTP && w.Serve == p.StaleIfError.Value
	switch {
	case w.OnError > 0 && (w.OnError <= w.Serve || !bounded):
		return min(w.Serve, w.OnError), "wish"
	case w.Ends > 0 && !bounded:
		return w.Serve, "expiry"
	}
	return w.Serve, "stale_if_error"
}

// AllowsRelayed reports whether the operator's bound allows an answer of this age
// from a cache in between.
func (p *Policy) AllowsRelayed(age time.Duration) bool {
	return p.Bounded(age) == age || age <= p.boundBehindCache(age)
}

// ForLeaf returns the windows that a parent gives its leaf with an answer. A watch may
// end unseen by the leaf, so it counts for no longer than a poll would take.
func (p *Policy) ForLeaf(w Windows, v Verdict) Windows {
	if v.State != Fresh {
		return w
	}
	serve := w.Serve
	w.extend(v.Age + min(v.TTL, p.FallbackTTL))
	w.Serve = max(serve, p.Bounded(w.Serve))
	w.Revalidate = min(w.Revalidate, w.Serve)
	return w
}
