package units_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/units"
)

func TestADurationMayHaveDaysWeeksAndYears(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "250ms": 250 * time.Millisecond, "7d": 7 * day, "1.5d": 36 * time.Hour, "1d12h": 36 * time.Hour, "2w1d": 15 * day, "1y": 365 * day, "-1d": -day,
	} {
		if got, err := units.ParseDuration(text); got != want || err != nil {
			t.Errorf("%s is %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "7", "d", "1.2.3d", "7days", "1e2d", "1M", "300y"} {
		if got, err := units.ParseDuration(text); err == nil {
			t.Errorf("%q is taken for %s", text, got)
		}
	}
}

func TestARateMayNameItsPeriod(t *testing.T) {
	for text, want := range map[string]string{
		"200": "200", "0": "0", "1e3": "1000", "100/s": "100", "10r/s": "10", "0.5": "0.5", "1/m": "1/m", "5000/h": "5000/h", "5000 / hour": "5000/h",
		"120/min": "2", "100/10s": "10", "1000/d": "1000/d", "0.1234567": "0.1234567", "-1": "-1",
	} {
		var r units.Rate
		if err := r.UnmarshalText([]byte(text)); err != nil || r.String() != want {
			t.Errorf("%s is %s, %v; want %s", text, r, err, want)
		}
	}
	for _, text := range []string{"", "fast", "/h", "5/", "5/0s", "5/10", "5/-1s", "5/month", "5/h/h", "5 000 000x"} {
		var r units.Rate
		if r.UnmarshalText([]byte(text)) == nil {
			t.Errorf("%q is taken for %s", text, r)
		}
	}
}
