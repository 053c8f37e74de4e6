package headers

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MaxPause is the longest pause that a server can ask for.
const MaxPause = 24 * time.Hour

// quotaPrefixes begin the names of the headers that describe a quota, as in X-RateLimit-Remaining.
var quotaPrefixes = []string{"X-Ratelimit-", "Ratelimit-", "X-Rate-Limit-"}

// Status returns the status by which a failure is judged. Some servers report a spent quota with
// 403, which says nothing about the caller's rights, and counts as 429.
func Status(resp *http.Response) int {
	if resp.StatusCode == http.StatusForbidden && SaysWait(resp.Header) {
		return http.StatusTooManyRequests
	}
	return resp.StatusCode
}

// SaysWait reports whether a response tells its client to wait, or that it has no requests left.
func SaysWait(h http.Header) bool { return h["Retry-After"] != nil || isSpent(h) }

// Pause returns how long a server that has refused a request asks to be left alone: as Retry-After says,
// or else until the reset of a spent quota. It is 0 if the server says neither.
func Pause(h http.Header, now time.Time) time.Duration {
	if sent, err := http.ParseTime(h.Get("Date")); err == nil { // its times are those of its own clock
		now = sent
	}
	var pause time.Duration
	after := strings.TrimSpace(h.Get("Retry-After"))
	if at, err := http.ParseTime(after); err == nil {
		pause = at.Sub(now)
	} else if seconds, ok := DeltaSeconds(after); ok {
		pause = seconds
	} else if isSpent(h) {
		pause = untilReset(quotaField(h, "Reset", "t", "reset"), now)
	}
	return min(max(pause, 0), MaxPause)
}

// QuotaName returns the name of the quota against which a response counts, or "" if it names none.
func QuotaName(h http.Header) string {
	return cmp.Or(quotaField(h, "Resource"), quotaField(h, "Bucket"))
}

func isSpent(h http.Header) bool { return quotaField(h, "Remaining", "r", "remaining") == "0" }

// quotaField returns the value of the header with this end, or else of one of these parameters of RateLimit.
func quotaField(h http.Header, end string, parameters ...string) string {
	for _, prefix := range quotaPrefixes {
		if value, _, _ := strings.Cut(h.Get(prefix+end), ";"); value != "" {
			return strings.TrimSpace(value)
		}
	}
	for _, pair := range strings.FieldsFunc(tightest(h["Ratelimit"]), func(r rune) bool { return r == ',' || r == ';' }) {
		if key, value, _ := strings.Cut(strings.TrimSpace(pair), "="); slices.Contains(parameters, key) {
			return value
		}
	}
	return ""
}

// tightest returns the policy in RateLimit that is spent, or else all of them.
func tightest(lines []string) string {
	for policy := range Members(lines...) {
		if slices.Contains(strings.Split(strings.ReplaceAll(policy, " ", ""), ";")[1:], "r=0") {
			return policy
		}
	}
	return strings.Join(lines, ",")
}

// untilReset reads a number of seconds, or a Unix time in seconds or milliseconds. Servers use all three.
func untilReset(text string, now time.Time) time.Duration {
	const firstUnixTime = 1e9
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil || !(seconds > 0) {
		return 0
	}
	if seconds >= 1000*firstUnixTime {
		seconds /= 1000
	}
	if seconds >= firstUnixTime {
		seconds -= float64(now.Unix())
	}
	return time.Duration(min(seconds, MaxPause.Seconds()) * float64(time.Second))
}
