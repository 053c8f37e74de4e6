package upstream

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// A verdict says whether a shared cache may store a response, and for how long.
type verdict struct {
	why     mirror.Reason      // "": it may
	windows registry.Freshness // the TTL is what was left when the response came, and the other windows count from its end
	age     time.Duration
}

// storedByDefault are the statuses that need no TTL to be stored (RFC 9110, section 15.1).
var storedByDefault = []int{200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501}

// isKept reports whether a response is stored without a TTL. Maven and OCI clients send
// their credential only after a challenge, so they need that to reach their entries in an outage.
func isKept(o *mirror.Options, status int, h http.Header) bool {
	challenge := status == http.StatusUnauthorized && h["Www-Authenticate"] != nil
	onward := mirror.IsRedirect(status) && leadsToMirror(h.Get("Location"))
	return slices.Contains(storedByDefault, status) || onward || challenge && o.Credentials != mirror.CredentialsPass
}

// leadsToMirror reports whether a redirect may lead to a copy, and has no secret that was made for one client.
func leadsToMirror(location string) bool {
	to, err := url.Parse(location)
	return err == nil && location != "" && to.Scheme+to.Host == "" && mirror.Shown(location) == location
}

// maxGuess bounds a TTL that is guessed from Last-Modified.
const maxGuess = 24 * time.Hour

// judge reads the headers of a response that has come now for a name.
func judge(o *mirror.Options, name string, rule *mirror.Rule, status int, h http.Header, now time.Time) verdict {
	general := headers.ParseCacheControl(h["Cache-Control"])
	cc, expires := general, h["Expires"]
	if targeted, ok := headers.ParseCDNCacheControl(h["Cdn-Cache-Control"]); ok {
		cc, expires = targeted, nil
	}
	ttl, ruled := rule.TTLOf(status)
	if o.Website && (cc.NoStore || cc.NoCache) { // one TTL covers a whole site, and so also its personal pages
		ttl, ruled = 0, false
	}
	sent, dated := mirror.ParseDate(h.Get("Date"))
	if !dated {
		sent = now
	}
	life, explicit := lifetimeOf(cc, expires, sent)
	notUnderstood := cc.MustUnderstand && http.StatusText(status) == ""
	forAll := (cc.Public || cc.SMaxAge.Present) && life > 0 && !cc.NoCache
	if o.Website { // a page that is public may still have a token for the cookie that it sets
		forAll = mirror.IsForAllVisitors(status, h)
	}
	session := !forAll && hasSession(h)
	// An origin that lets its own CDN store a private response may rely on that CDN's keys.
	private := cc.Private || !o.Strict && (general.Private || headers.ParseCacheControl(h["Cdn-Cache-Control"]).Private)
	switch {
	case (private || session) && !o.Owns(name):
		return verdict{why: mirror.ReasonPrivate}
	case status == http.StatusPartialContent || status > 599 || notUnderstood:
		return verdict{why: mirror.ReasonStatus}
	case cc.NoStore && !cc.MustUnderstand && !ruled:
		return verdict{why: mirror.ReasonPrivate}
	case max(life, ttl) == 0 && !cc.Public && !isKept(o, status, h):
		return verdict{why: mirror.ReasonStatus}
	}

	v := verdict{age: ageOf(h)}
	if o.Strict { // otherwise a clock that is wrong would shorten every TTL
		v.age = max(v.age, min(now.Sub(sent), headers.MaxDelta).Truncate(time.Second))
		if modified, ok := mirror.ParseDate(h.Get("Last-Modified")); ok && !explicit {
			life = min(max(sent.Sub(modified)/10, 0), maxGuess)
		}
	}
	left := life - v.age
	needsCookie := session && !o.OwnCredential() // a copy lacks it, and is only for an outage
	if cc.NoCache || needsCookie {
		left = min(left, 0)
	}
	if ruled {
		left = ttl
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
	if (ruled || needsCookie) && left <= 0 || mirror.IsFailure(status) {
		v.windows.StaleWhileRevalidate = 0
	}
	if mirror.IsFailure(status) {
		v.windows.StaleIfError = 0
	}
	return v
}

// WindowSources says to people what has set the TTL of a response, and what its time in an
// outage. It returns "" for a window that the registry's settings or an earlier rule have set.
func (s *Source) WindowSources(rec *registry.Record) (fresh, served string) {
	const origin = "the origin's headers"
	rule := s.options.RuleOfName(rec.Key.Name)
	switch ttl, ruled := rule.TTLOf(mirror.Status(rec)); {
	case !ruled && rec.Wishes.TTL <= 0:
		fresh = origin + ", which allow no TTL; a rule can set one"
	case !ruled:
		fresh = origin
	case ttl == rec.Wishes.TTL:
		fresh = "the rule for " + rule.Path
	}
	switch {
	case rule.StaleIfError != nil && *rule.StaleIfError == rec.Wishes.StaleIfError:
		served = "the rule for " + rule.Path
	case rec.Wishes.StaleIfError >= 0:
		served = origin
	}
	return fresh, served
}

// cdnCookies begin the names of the cookies with which CDNs and load balancers track clients.
var cdnCookies = []string{"__cf_bm=", "__cflb=", "__cfruid=", "_cfuvid=", "AWSALB", "AWSELB", "ARRAffinity", "BIGipServer", "GCLB=",
	"ak_bmsc=", "bm_sv=", "bm_sz=", "incap_ses_", "visid_incap_"}

// hasSession reports whether a response sets a cookie that each client may need, or for which
// the body may have been made. Any other response is stored without its cookies.
func hasSession(h http.Header) bool {
	return slices.ContainsFunc(h["Set-Cookie"], func(cookie string) bool {
		return !slices.ContainsFunc(cdnCookies, func(prefix string) bool { return strings.HasPrefix(cookie, prefix) })
	})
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
