package mirror

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// IsHopByHop reports whether a header with this canonical name never crosses a mirror.
func IsHopByHop(name string) bool { return outbound.IsHopByHop(name) }

// EndToEnd removes the headers that never cross a mirror.
func EndToEnd(h http.Header) { outbound.EndToEnd(h) }

// ParseDate reads a date in one of the three forms of HTTP, in any case. Unlike
// [http.ParseTime] it refuses further spaces and missing digits, because an invalid
// Expires means that the response has expired.
func ParseDate(s string) (time.Time, bool) {
	if s == "" { // most headers are missing, and each failed parse allocates
		return time.Time{}, false
	}
	if t, usual := parseUsualDate(s); usual {
		return t, true
	}
	upper := strings.ToUpper(s)
	for _, layout := range [...]string{http.TimeFormat, "Monday, 02-Jan-06 15:04:05 GMT", time.ANSIC} {
		t, err := time.Parse(layout, upper)
		if err != nil {
			continue
		}
		// A wrong day of the week does no harm.
		_, want, _ := strings.Cut(t.Format(layout), " ")
		if _, got, _ := strings.Cut(s, " "); strings.EqualFold(got, want) {
			return t, true
		}
	}
	return time.Time{}, false
}

// parseUsualDate reads a valid date in the form of [http.TimeFormat], as nearly all are, with less work than [time.Parse].
func parseUsualDate(s string) (_ time.Time, usual bool) {
	const form = "Www, 00 Mmm 0000 00:00:00 GMT"
	if len(s) != len(form) || s[3:5] != ", " || s[7] != ' ' || s[11] != ' ' || s[16] != ' ' || s[19] != ':' || s[22] != ':' || s[25:] != " GMT" {
		return time.Time{}, false
	}
	usual = true
	number := func(digits string) (n int) {
		for _, c := range []byte(digits) {
			n, usual = n*10+int(c-'0'), usual && c-'0' <= 9
		}
		return n
	}
	day, hour, minute, second := number(s[5:7]), number(s[17:19]), number(s[20:22]), number(s[23:25])
	month := strings.Index("JanFebMarAprMayJunJulAugSepOctNovDec", s[8:11])
	t := time.Date(number(s[12:16]), time.Month(month/3+1), day, hour, minute, second, 0, time.UTC)
	exists := month%3 == 0 && t.Day() == day && hour < 24 && minute < 60 && second < 60
	return t, usual && exists && t.Weekday().String()[:3] == s[:3]
}

// Tags returns the surrogate keys in Surrogate-Key, xkey and Cache-Groups, sorted.
func Tags(h http.Header) (tags []string) {
	for _, line := range h["Surrogate-Key"] {
		tags = append(tags, strings.Fields(line)...)
	}
	for member := range headers.Members(h["Xkey"]...) {
		tags = append(tags, strings.Fields(member)...)
	}
	for member := range headers.Members(h["Cache-Groups"]...) {
		if group, _ := Unquote(member); group != "" {
			tags = append(tags, group)
		}
	}
	slices.Sort(tags)
	return slices.Compact(tags)
}

// Unquote returns the content of the quoted string with which s begins, and what
// follows that. If there is none, it returns s itself.
func Unquote(s string) (text, rest string) {
	if !strings.HasPrefix(s, `"`) {
		return s, ""
	}
	var b []byte
	for i := 1; i < len(s); i++ {
		if s[i] == '"' {
			return string(b), s[i+1:]
		}
		if s[i] == '\\' && i+1 < len(s) {
			i++
		}
		b = append(b, s[i])
	}
	return s, ""
}

var (
	// exchangeIDs are parts of the names of headers that identify one request.
	exchangeIDs = []string{"request-id", "requestid", "correlation-id", "trace-id", "traceid", "traceparent", "tracestate", "traceresponse",
		"trace-context", "x-b3-", "cf-ray", "x-amz-cf-id", "x-amz-id-"}
	// exchangeFacts are parts of the names of further headers that describe one exchange.
	exchangeFacts = []string{"trace", "ratelimit", "rate-limit", "server-timing", "response-time", "service-time", "x-runtime", "x-timer",
		"x-cache", "cache-status", "x-served-by", "x-varnish", "x-amz-cf-"}
)

// IsPerExchange reports whether a response's header describes one exchange, and not the
// resource. Any other header may matter to clients, as Link does for paging.
func IsPerExchange(name string) bool {
	return name == "Date" || name == "Set-Cookie" || IsExchangeID(name) || hasPart(name, exchangeFacts)
}

// IsExchangeID reports whether a response's header identifies its request, and so would mislead
// any other client.
func IsExchangeID(name string) bool { return hasPart(name, exchangeIDs) }

// isOfResource reports whether a header is one of those that most responses have. It saves the
// search for parts.
func isOfResource(name string) bool {
	switch name {
	case "Accept-Ranges", "Cache-Control", "Content-Encoding", "Content-Type", "Etag", "Expires", "Last-Modified", "Server", "Vary":
		return true
	}
	return false
}

func hasPart(name string, parts []string) bool {
	if isOfResource(name) {
		return false
	}
	lower := append(make([]byte, 0, 64), name...) // it stays on the stack
	for i, c := range lower {
		if 'A' <= c && c <= 'Z' {
			lower[i] += 'a' - 'A'
		}
	}
	return slices.ContainsFunc(parts, func(part string) bool { return bytes.Contains(lower, []byte(part)) })
}
