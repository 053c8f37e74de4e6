package upstream

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A verdict says whether a shared cache may store a response, and for how long.
type verdict struct {
	why    mirror.Reason      // "": it may
	wishes registry.Freshness // the TTL is what was left when the response came, and the other windows count from its end
	age    time.Duration
}

// storedByDefault are the statuses that need no TTL to be stored (RFC 9110, section 15.1).
var storedByDefault = []int{200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501}

// maxGuess bounds a TTL that is guessed from Last-Modified.
const maxGuess = 24 * time.Hour

// judge reads the headers of a response that has come now.
func judge(o *mirror.Options, rule mirror.Rule, status int, h http.Header, now time.Time) verdict {
	general := directivesOf(h["Cache-Control"])
	said, expires := general, h["Expires"]
	if targeted, ok := targetedOf(h["Cdn-Cache-Control"]); ok {
		said, expires = targeted, nil
	}
	ruled := rule.TTL != nil && status == http.StatusOK
	sent, dated := mirror.ParseDate(h.Get("Date"))
	if !dated {
		sent = now
	}
	life, explicit := lifetimeOf(said, expires, sent)
	switch {
	case said.has("private") || h["Set-Cookie"] != nil:
		return verdict{why: mirror.ReasonPrivate}
	// An origin that lets its own CDN store a private response may rely on that CDN's keys.
	case !o.Strict && (general.has("private") || directivesOf(h["Cdn-Cache-Control"]).has("private")):
		return verdict{why: mirror.ReasonPrivate}
	case status == http.StatusPartialContent || status > 599 || said.has("must-understand") && http.StatusText(status) == "":
		return verdict{why: mirror.ReasonStatus}
	case said.has("no-store") && !said.has("must-understand") && !ruled:
		return verdict{why: mirror.ReasonPrivate}
	case life == 0 && !said.has("public") && !slices.Contains(storedByDefault, status):
		return verdict{why: mirror.ReasonStatus}
	}

	v := verdict{age: ageOf(h)}
	if o.Strict { // otherwise a clock that is wrong would shorten every TTL
		v.age = max(v.age, min(now.Sub(sent), longest).Truncate(time.Second))
		if modified, ok := mirror.ParseDate(h.Get("Last-Modified")); ok && !explicit {
			life = min(max(sent.Sub(modified)/10, 0), maxGuess)
		}
	}
	left := life - v.age
	if said.has("no-cache") {
		left = min(left, 0)
	}
	if ruled {
		left = *rule.TTL
	}
	v.wishes = wishesOf(said, left, o.Strict)
	if rule.StaleIfError != nil {
		v.wishes.StaleIfError = *rule.StaleIfError
	}
	if ruled && left == 0 || isFailure(status) {
		v.wishes.StaleWhileRevalidate = 0
	}
	if isFailure(status) {
		v.wishes.StaleIfError = 0
	}
	return v
}

// lifetimeOf returns up to which age a response is fresh, and whether the origin says so.
func lifetimeOf(said directives, expires []string, sent time.Time) (time.Duration, bool) {
	for _, name := range []string{"s-maxage", "max-age"} {
		if value, ok := said[name]; ok {
			return seconds(value), true
		}
	}
	if len(expires) == 1 {
		if end, ok := mirror.ParseDate(expires[0]); ok {
			return min(max(end.Sub(sent), 0), longest).Truncate(time.Second), true
		}
	}
	return 0, len(expires) > 0
}

// wishesOf returns the windows of a response that is fresh for this much longer. Below
// zero it has been stale for that long, and has used up as much of the other windows.
func wishesOf(said directives, left time.Duration, strict bool) registry.Freshness {
	window := func(name string) time.Duration { return max(seconds(said[name])+min(left, 0), 0) }
	w := registry.Freshness{TTL: max(left, 0), StaleIfError: registry.Unsaid}
	revalidate := said.has("no-cache") || said.has("must-revalidate") || said.has("proxy-revalidate")
	if !revalidate {
		w.StaleWhileRevalidate = window("stale-while-revalidate")
	}
	switch {
	case strict && revalidate:
		w.StaleIfError = 0
	case said.has("stale-if-error"):
		w.StaleIfError = window("stale-if-error")
	case strict && said.has("s-maxage"):
		w.StaleIfError = 0
	}
	return w
}

func ageOf(h http.Header) time.Duration {
	for first := range mirror.Members(h["Age"]...) {
		number, _, _ := strings.Cut(first, ";")
		return seconds(number)
	}
	return 0
}

const longest = math.MaxInt32 * time.Second

// seconds reads a number of seconds. Anything but digits is 0.
func seconds(s string) time.Duration {
	if !isDigits(s) {
		return 0
	}
	n, _ := strconv.ParseUint(s, 10, 31) // the greatest value if it is too large
	return time.Duration(n) * time.Second
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// directives are those of Cache-Control, by their names in lower case.
type directives map[string]string

func (d directives) has(name string) bool {
	_, ok := d[name]
	return ok
}

// directivesOf reads Cache-Control. Of repeated directives, the first counts.
func directivesOf(lines []string) directives {
	d := directives{}
	for member := range mirror.Members(lines...) {
		name, value, _ := strings.Cut(member, "=")
		if name = strings.ToLower(strings.TrimSpace(name)); !d.has(name) {
			d[name], _ = mirror.Unquote(value)
		}
	}
	// No mistake of syntax, such as a semicolon or an open quote, may hide these two.
	words := strings.FieldsFunc(strings.ToLower(strings.Join(lines, ",")), func(r rune) bool { return !httpguts.IsTokenRune(r) })
	for _, word := range words {
		if word == "private" || word == "no-store" {
			d[word] = ""
		}
	}
	return d
}

// targetedOf reads CDN-Cache-Control, which is a structured field (RFC 9213). It reports
// false if that is absent or invalid, and then Cache-Control counts.
func targetedOf(lines []string) (directives, bool) {
	d := directives{}
	for member := range mirror.Members(lines...) {
		member, _, _ = strings.Cut(member, ";")
		name, value, _ := strings.Cut(member, "=")
		timed := name == "max-age" || name == "s-maxage" || strings.HasPrefix(name, "stale-")
		if name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_-.*") != "" || timed && !isDigits(value) {
			return nil, false
		}
		if value != "?0" {
			d[name] = value
		}
	}
	return d, len(d) > 0
}
