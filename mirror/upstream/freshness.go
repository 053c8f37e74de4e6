package upstream

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A verdict says what becomes of a response, and for how long.
type verdict struct {
	decision
	windows registry.Freshness // the TTL is what was left when the response came, and the other windows count from its end
	age     time.Duration
}

// maxGuess bounds a TTL that is guessed from Last-Modified.
const maxGuess = 24 * time.Hour

// judge reads the headers of a response that has come now for a name. seenBefore says that it has not been made for its request.
func judge(o *mirror.Options, name string, rule *mirror.Rule, status int, h http.Header, now time.Time, seenBefore bool) verdict {
	said := mirror.DirectivesOf(h)
	cc, expires := said.CacheControl, h["Expires"]
	if said.ForCDNs {
		expires = nil
	}
	sent, dated := mirror.ParseDate(h.Get("Date"))
	if !dated {
		sent = now
	}
	life, explicit := lifetimeOf(cc, expires, sent)
	// An origin that lets its own CDN store a private response may rely on that CDN's keys.
	private := cc.Private || !o.Strict && said.AnyPrivate
	ttl, ruled := rule.TTLOf(status)
	if o.Website && (cc.NoStore || cc.NoCache) { // one TTL covers a whole site, and so also its personal pages
		ttl, ruled = 0, false
	}
	var implied bool
	if !ruled && !o.Website {
		ttl, implied = ttlOfContent(o, name, rule, status, h, explicit || private || cc.NoStore || cc.NoCache || cc.MustRevalidate)
		ruled = implied && rule.TTL != nil && *rule.TTL > 0 // that of an immutable file is the operator's word too
	}
	if o.Strict && !explicit {
		if modified, ok := mirror.ParseDate(h.Get("Last-Modified")); ok {
			life = min(max(sent.Sub(modified)/10, 0), maxGuess)
		}
	}
	forAll := (cc.Public || cc.SMaxAge.Present) && life > 0 && !cc.NoCache && explicit
	if o.Website { // a page that is public may still have a token for the cookie that it sets
		forAll = said.AreForSharedCaches(status, h)
	}
	revalidates := cc.MustRevalidate || cc.ProxyRevalidate
	lasts := !cc.NoCache && life > 0 // a window for stale answers says how old one may be, and not who may get it
	if ruled {
		lasts = ttl > 0
	}
	v := verdict{decision: decide(facts{
		private: private,
		session: !forAll && hasSession(h),
		noStore: cc.NoStore && !cc.MustUnderstand,
		lasts:   lasts,
		once:    cc.NoCache || !lasts && (revalidates || private),
		unfit:   status == http.StatusPartialContent || status > 599 || cc.MustUnderstand && http.StatusText(status) == "",
		passing: ttl == 0 && (life == 0 || !explicit) && !cc.Public && !slices.Contains(storedByDefault, status) && !leadsOn(o, status, h),
		ruled:   ruled, implied: implied, content: isContent(o, name, status, h),
		noTicket:   seenBefore || status >= http.StatusBadRequest || o.IsKnownContent(name),
		credential: mirror.IsPrivate(name), oneUser: isOneUser(o, name), ownLogin: o.OwnCredential(), website: o.Website,
	})}
	if v.why != "" {
		return v
	}

	v.age = ageOf(h)
	if o.Strict { // otherwise a clock that is wrong would shorten every TTL
		v.age = max(v.age, min(now.Sub(sent), headers.MaxDelta).Truncate(time.Second))
	}
	left := life - v.age
	switch {
	case v.reuse == reuseByRule:
		left = ttl
	case v.reuse == reuseNever, cc.NoCache:
		left = min(left, 0)
	}
	v.windows = windowsOf(cc, left, o.Strict)
	if rule.StaleIfError != nil {
		v.windows.StaleIfError = *rule.StaleIfError
	}
	if o.StaleWhileRevalidate != nil && status < http.StatusBadRequest {
		v.windows.StaleWhileRevalidate = *o.StaleWhileRevalidate
	} else if mirror.IsPrivate(name) { // a revoked credential would get its copy, unless the operator allows that
		v.windows.StaleWhileRevalidate = 0
	}
	if v.reuse != reuseByHeaders && left <= 0 || mirror.IsFailure(status) {
		v.windows.StaleWhileRevalidate = 0
	}
	if mirror.IsFailure(status) {
		v.windows.StaleIfError = 0
	}
	if v.audience.IsNobody() {
		v.windows = registry.Freshness{}
	}
	return v
}

// WindowSources says to people what has set the TTL of a response, and what its time in an
// outage. It returns "" for a window that the registry's settings or an earlier rule have set.
func (s *Source) WindowSources(rec *registry.Record) (fresh, served string) {
	const origin = "the origin's headers"
	rule := s.options.RuleOfName(rec.Key.Name)
	_, byContent := ttlOfContent(&s.options, rec.Key.Name, rule, mirror.Status(rec), s.options.Head(rec).Header(), false)
	switch ttl, ruled := rule.TTLOf(mirror.Status(rec)); {
	case !ruled && byContent && rec.Wishes.TTL > 0:
		fresh = "the digest in its URL, or a rule with immutable"
	case !ruled && rec.Wishes.TTL <= 0:
		fresh = origin + ", which allow no TTL; a rule can set one"
	case !ruled:
		fresh = origin
	case ttl == rec.Wishes.TTL:
		fresh = "the rule for " + rule.Path
	}
	switch audience := mirror.AudienceOf(rec); {
	case audience == mirror.ForOneRequest:
		served = origin + ", which forbid its reuse; it may be a ticket until the same bytes come again"
	case audience == mirror.ForRevalidation:
		served = origin + ", which do not let visitors share it"
	case rule.StaleIfError != nil && *rule.StaleIfError == rec.Wishes.StaleIfError:
		served = "the rule for " + rule.Path
	case rec.Wishes.StaleIfError >= 0:
		served = origin
	}
	return fresh, served
}

// lifetimeOf returns up to which age a response is fresh, and whether the origin says so.
func lifetimeOf(cc headers.CacheControl, expires []string, sent time.Time) (time.Duration, bool) {
	switch {
	case cc.SMaxAge.Present:
		return cc.SMaxAge.Value, true
	case cc.MaxAge.Present:
		return cc.MaxAge.Value, true
	case len(expires) == 1:
		if end, ok := mirror.ParseDate(expires[0]); ok {
			return min(max(end.Sub(sent), 0), headers.MaxDelta).Truncate(time.Second), true
		}
	}
	return 0, len(expires) > 0
}

// windowsOf returns the windows of a response that is fresh for this much longer. Below
// zero it has been stale for that long, and has used up as much of the other windows.
func windowsOf(cc headers.CacheControl, left time.Duration, strict bool) registry.Freshness {
	window := func(d headers.Delta) time.Duration { return max(d.Value+min(left, 0), 0) }
	w := registry.Freshness{TTL: max(left, 0), StaleIfError: registry.Unsaid}
	revalidate := cc.NoCache || cc.MustRevalidate || cc.ProxyRevalidate
	if !revalidate {
		w.StaleWhileRevalidate = window(cc.StaleWhileRevalidate)
	}
	switch {
	case strict && revalidate:
		w.StaleIfError = 0
	case cc.StaleIfError.Present:
		w.StaleIfError = window(cc.StaleIfError)
	case strict && cc.SMaxAge.Present:
		w.StaleIfError = 0
	}
	return w
}

// ageOf reads the header Age. One that cannot be read is 0.
func ageOf(h http.Header) time.Duration {
	for first := range headers.Members(h["Age"]...) {
		number, _, _ := strings.Cut(first, ";")
		age, _ := headers.DeltaSeconds(number)
		return age
	}
	return 0
}
