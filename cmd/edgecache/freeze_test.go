package main

import (
	"strings"
	"testing"
	"time"
)

func TestAtMeansAFullMinuteInThePast(t *testing.T) {
	now := time.Date(2027, 1, 4, 0, 10, 30, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"10m": "04 00:00", "-10m": "04 00:00", "1h5m ago": "03 23:05", "0s": "04 00:10",
		"00:02": "04 00:02", "00:02:59": "04 00:02", "23:50": "03 23:50", "23:02Z": "04 00:02", "23:02 UTC": "04 00:02",
		"2027-01-03T23:02Z": "04 00:02", "2027-01-03 23:02": "03 23:02", "2027-01-03T18:02:30-05:00": "04 00:02",
	} {
		if at, err := parseAt(text, now); err != nil || at.Format("02 15:04:05 MST") != want+":00 CET" {
			t.Errorf("--at %s is %s, %v; want %s", text, at, err, want)
		}
	}
	for _, text := range []string{"10", "noon", "25:00", "2027-01-04"} {
		if _, err := parseAt(text, now); err == nil || !strings.Contains(err.Error(), "such as 2027-01-03T23:10Z expected") {
			t.Errorf("--at %s: %v", text, err)
		}
	}
}
