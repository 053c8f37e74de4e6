package registry

import (
	"math"
	"strings"
	"time"
)

func (p *parser) health(h *Health) error {
	s, err := p.string()
	if err != nil {
		return err
	}
	if *h, err = ParseHealth(s); err != nil {
		return p.errorf("%w", err)
	}
	return nil
}

// weight reads a weight and returns it in hundredths. A weight above zero
// becomes at least one hundredth, because zero would take away all traffic.
func (p *parser) weight() (uint32, error) {
	v, err := p.number()
	if err != nil {
		return 0, err
	}
	hundredths := math.Round(v * 100)
	if v < 0 || hundredths > math.MaxUint32 {
		return 0, p.errorf("%v: a number from 0 to %d expected", v, math.MaxUint32/100)
	}
	if v > 0 && hundredths == 0 {
		hundredths = 1
	}
	return uint32(hundredths), nil
}

func (p *parser) uint16() (uint16, error) {
	v, err := p.number()
	if err == nil && (v != math.Trunc(v) || v < 0 || v > math.MaxUint16) {
		err = p.errorf("%v: a whole number from 0 to %d expected", v, math.MaxUint16)
	}
	return uint16(v), err
}

func (p *parser) milliseconds() (time.Duration, error) {
	v, err := p.number()
	if err == nil && (v != math.Trunc(v) || v < 0 || v > math.MaxInt64/2/1e6) {
		err = p.errorf("%v: a whole number of milliseconds expected", v)
	}
	return time.Duration(v) * time.Millisecond, err
}

// time reads a time as Unix ms. A time only informs, so a lax parser leaves out
// one that it cannot read, and keeps the instance.
func (p *parser) time() (int64, error) {
	if c := p.peek(); p.lax && (c == '{' || c == '[') {
		p.note(p.mismatch("a string"))
		p.raw()
		return 0, nil
	}
	s, err := p.string()
	if err != nil || strings.TrimSpace(s) == "" {
		return 0, err
	}
	t, ok := parseTime(s)
	switch ms := t.UnixMilli(); {
	case ok && (t.IsZero() || ms == 0): // programs write these for "not set"
		return 0, nil
	case ok && ms > 0 && ms <= maxTime:
		return ms, nil
	}
	if err = p.errorf("%q: an RFC 3339 time expected, as in 2026-01-31T12:00:00Z", s); p.lax {
		p.note(err)
		return 0, nil
	}
	return 0, err
}

// note adds a data error that costs only the current value.
func (p *parser) note(err error) {
	p.dataErrors = append(p.dataErrors, dataErrorOf(err, string(p.path)))
}

// timeLayouts are RFC 3339 and the forms of date, databases and Go that are as
// certain, because they have a zone. Seconds may have a fraction in each.
var timeLayouts = []string{
	"2006-01-02T15:04:05Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07",
	"2006-01-02T15:04:05 Z07:00", "2006-01-02T15:04:05 Z0700", "2006-01-02T15:04:05 Z07",
	"2006-01-02T15:04:05 UTC", "2006-01-02T15:04:05 GMT", "2006-01-02T15:04Z07:00", "2006-01-02T15:04Z0700",
}

func parseTime(s string) (time.Time, bool) {
	s = strings.ToUpper(strings.TrimSpace(s))
	if date := len(time.DateOnly); len(s) > date && s[date] == ' ' {
		s = s[:date] + "T" + s[date+1:]
	}
	if strings.Count(s, " ") == 2 && (strings.Contains(s, " +") || strings.Contains(s, " -")) {
		s = s[:strings.LastIndexByte(s, ' ')] // Go writes the name of the zone after its offset
	}
	for _, layout := range timeLayouts {
		if t, err := time.Parse(layout, s); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
