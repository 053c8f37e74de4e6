// Package units reads durations and rates as people write them, in keys, flags and requests alike.
package units

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var longUnit = regexp.MustCompile(`[0-9.]+[dwy]`)

// hoursOf has the units that Go lacks, with the lengths that nginx and Prometheus give them.
var hoursOf = map[byte]float64{'d': 24, 'w': 7 * 24, 'y': 365 * 24}

// ParseDuration is [time.ParseDuration] with days, weeks and years, as in 7d or 1d12h. It allocates
// nothing for Go's own units. Its error does not quote the text, which may be a secret in the wrong place.
func ParseDuration(text string) (time.Duration, error) {
	if strings.ContainsAny(text, "dwy") {
		text = longUnit.ReplaceAllStringFunc(text, inHours)
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("a duration like 250ms, 36h or 7d expected")
	}
	return d, nil
}

func inHours(part string) string {
	last := len(part) - 1
	n, err := strconv.ParseFloat(part[:last], 64)
	if err != nil {
		return part
	}
	return strconv.FormatFloat(n*hoursOf[part[last]], 'f', -1, 64) + "h"
}

// A Rate is a number of events a second. It is written as that number, or with its period, as in
// 5000/h or 100/10s.
type Rate float64

// periodWords are the longer names of periods.
var periodWords = map[string]string{"sec": "s", "second": "s", "min": "m", "minute": "m", "hour": "h", "day": "d"}

// UnmarshalText also takes nginx's 10r/s.
func (r *Rate) UnmarshalText(text []byte) error {
	count, period, hasPeriod := strings.Cut(strings.ReplaceAll(string(text), " ", ""), "/")
	if !hasPeriod {
		period = "s"
	} else if unit, ok := periodWords[period]; ok {
		period = unit
	}
	length, err := ParseDuration(period)
	if err != nil {
		length, err = ParseDuration("1" + period)
	}
	n, notNumber := strconv.ParseFloat(strings.TrimSuffix(count, "r"), 64)
	if err != nil || notNumber != nil || length <= 0 || period == "" {
		return errors.New(strconv.Quote(string(text)) + ": a number a second, or a rate like 5000/h expected")
	}
	*r = Rate(n / length.Seconds())
	return nil
}

// String returns a number a second, unless that has many digits and a longer period has a whole number of events.
func (r Rate) String() string {
	number := strconv.FormatFloat(float64(r), 'f', -1, 64)
	if _, fraction, _ := strings.Cut(number, "."); len(fraction) <= 3 {
		return number
	}
	for _, period := range []struct {
		suffix  string
		seconds float64
	}{{"/m", 60}, {"/h", 60 * 60}, {"/d", 24 * 60 * 60}} {
		if n := math.Round(float64(r) * period.seconds); Rate(n/period.seconds) == r {
			return strconv.FormatFloat(n, 'f', -1, 64) + period.suffix
		}
	}
	return number
}
