package load

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A logClock turns the times in a log into times since its first request.
type logClock struct {
	first, second time.Time
	exact         bool // the log has fractions of a second
	inSecond      int  // requests so far in second
	inBefore      int  // requests in the second before
	latest        time.Duration
}

// timeLayouts also take fractions of a second. A time without a zone counts as UTC, since only differences matter.
var timeLayouts = []string{
	"02/Jan/2006:15:04:05 -0700", time.RFC3339, "02/Jan/2006:15:04:05", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05",
	time.DateTime, "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 -0700", "2006/01/02 15:04:05", "02/Jan/2006 15:04:05",
}

// parseTime returns the zero time for a text that is none. A line without a time is counted later.
func parseTime(text string) time.Time {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
			if seconds := n / perSecond; seconds >= 1e9 && seconds < 1e10 { // from 2001 on
				return time.UnixMicro(int64(math.Round(seconds * 1e6)))
			}
		}
	}
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

// lastTime returns the last time among some words, and its first word. Earlier ones are those of syslog or Docker.
func lastTime(words []string) (t time.Time, first string) {
	for i, word := range slices.Backward(words) {
		beginsWithDate := len(word) >= len(time.DateOnly) && isNumber(word[:2]) && (word[2] == '/' || word[4] == '-' || word[4] == '/')
		if !beginsWithDate {
			continue
		}
		if i+1 < len(words) && (!strings.Contains(word, ":") || isZone(words[i+1])) {
			word += " " + words[i+1]
		}
		if t := parseTime(word); !t.IsZero() {
			return t, words[i]
		}
	}
	return time.Time{}, ""
}

func isZone(word string) bool { return len(word) == len("+0000") && (word[0] == '+' || word[0] == '-') }

// since returns a time that never goes back. nginx logs whole seconds. Their
// requests are spread as densely as those of the second before, so that a replay
// does not send each second in one burst.
func (c *logClock) since(t time.Time) (at time.Duration, inOrder bool) {
	if t.IsZero() {
		return c.latest, false
	}
	if c.first.IsZero() {
		c.first = t
	}
	if t.After(c.second) { // a late line counts in the present second
		c.second, c.inBefore, c.inSecond = t, c.inSecond, 0
	}
	at = t.Sub(c.first)
	c.exact = c.exact || t.Nanosecond() != 0
	if !c.exact && c.inBefore > 0 {
		at += time.Second * time.Duration(min(c.inSecond, c.inBefore)) / time.Duration(c.inBefore)
	}
	c.inSecond++
	c.latest = max(c.latest, at)
	return c.latest, at >= c.latest-time.Minute
}
