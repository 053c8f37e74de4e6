package headers_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

func TestASpentQuotaIsToldFromARefusalAndHasItsPause(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) // 1767323045
	for _, row := range []struct {
		header string
		status int
		pause  time.Duration
	}{
		{"", 403, 0},
		{"X-RateLimit-Remaining: 10|X-RateLimit-Reset: 30", 403, 0},
		{"Retry-After:  5 ", 429, 5 * time.Second},
		{"Retry-After: soon", 429, 0},
		{"Retry-After: -5", 429, 0},
		{"Retry-After: 18446744073709551615", 429, headers.MaxPause},
		{"Retry-After: Fri, 02 Jan 2026 03:05:05 GMT", 429, time.Minute},
		{"Retry-After: Fri, 02 Jan 2026 03:03:05 GMT", 429, 0},
		{"Retry-After: 7|X-RateLimit-Remaining: 0|X-RateLimit-Reset: 30", 429, 7 * time.Second},
		{"X-RateLimit-Remaining: 0|X-RateLimit-Reset: 1767323105", 429, time.Minute},
		{"X-RateLimit-Remaining: 0|X-RateLimit-Reset: 1767323105|Date: Fri, 02 Jan 2026 03:04:35 GMT", 429, 30 * time.Second},
		{"X-Rate-Limit-Remaining: 0|X-Rate-Limit-Reset: 1767323105000", 429, time.Minute},
		{"X-RateLimit-Remaining: 0|X-RateLimit-Reset: NaN", 429, 0},
		{"X-RateLimit-Remaining: 0|X-RateLimit-Reset: 1e300", 429, headers.MaxPause},
		{"RateLimit-Remaining: 0;w=21600", 429, 0},
		{"RateLimit-Remaining: 0|RateLimit-Reset: 1.5", 429, 1500 * time.Millisecond},
		{`RateLimit: "default";r=0;t=30`, 429, 30 * time.Second},
		{`RateLimit: "minute";r=7;t=5, "day";r=0;t=40`, 429, 40 * time.Second},
		{"RateLimit: limit=100, remaining=0, reset=9", 429, 9 * time.Second},
	} {
		h := http.Header{}
		for line := range strings.SplitSeq(row.header, "|") {
			name, value, _ := strings.Cut(line, ": ")
			h.Set(name, value)
		}
		if status, pause := headers.Status(&http.Response{StatusCode: 403, Header: h}), headers.Pause(h, now); status != row.status || pause != row.pause {
			t.Errorf("%s: status %d and a pause of %s, want %d and %s", row.header, status, pause, row.status, row.pause)
		}
		if status := headers.Status(&http.Response{StatusCode: 404, Header: h}); status != 404 {
			t.Errorf("%s: 404 counts as %d", row.header, status)
		}
	}
}
