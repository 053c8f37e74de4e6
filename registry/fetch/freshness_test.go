package fetch

import (
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestCacheControlBecomesFreshness(t *testing.T) {
	const none = registry.Unsaid
	windows := func(ttl, swr, sie time.Duration) registry.Freshness {
		return registry.Freshness{TTL: ttl, StaleWhileRevalidate: swr, StaleIfError: sie}
	}
	private := registry.NoWishes
	private.NoStore = true
	s := time.Second
	for _, row := range []struct {
		header, age string
		want        registry.Freshness
	}{
		{"", "", registry.NoWishes},
		{"max-age=60", "", windows(60*s, none, none)},
		{"max-age=60", "20", windows(40*s, none, none)},
		{"max-age=60", "20, 5", windows(40*s, none, none)},
		{"max-age=60", "2147483648", windows(0, none, none)},
		{"max-age=60", "61", windows(0, none, none)},
		{"max-age=60", "-5", windows(60*s, none, none)},
		{"", "20", registry.NoWishes},
		{"max-age=0", "", windows(0, none, none)},
		{"max-age=60, s-maxage=10", "", windows(10*s, none, none)},
		{"S-MaxAge = 10 ,MAX-AGE=60", "", windows(10*s, none, none)},
		{"max-age=60, stale-while-revalidate=5, stale-if-error=3600", "", windows(60*s, 5*s, 3600*s)},
		{"stale-if-error=0", "", windows(none, none, 0)},
		{"no-cache", "", windows(0, 0, none)},
		{"no-cache, max-age=60", "", windows(0, 0, none)},
		{"no-store", "", private},
		{"private", "", private},
		{"no-store; max-age=0", "", registry.Freshness{StaleWhileRevalidate: none, StaleIfError: none, NoStore: true}},
		{"max-age=0; must-revalidate", "", windows(0, 0, none)},
		{`private="x, max-age=5", public`, "", private},
		{`x="a, \"max-age=5", max-age="7"`, "", windows(7*s, none, none)},
		{`x="max-age=5`, "", windows(0, none, none)},
		{"max-age=abc", "", windows(0, none, none)},
		{"max-age=-1", "", windows(0, none, none)},
		{"max-age=5, max-age=500", "", windows(5*s, none, none)},
		{"max-age=99999999999999999999999", "", windows(math.MaxInt32*s, none, none)},
		{",,, ,max-age=5,", "", windows(5*s, none, none)},
		{"must-revalidate, max-age=5", "", windows(5*s, 0, none)},
		{"proxy-revalidate, stale-while-revalidate=9", "", windows(none, 0, none)},
	} {
		h := http.Header{}
		if row.header != "" {
			h.Set("Cache-Control", row.header)
		}
		if row.age != "" {
			h.Set("Age", row.age)
		}
		if got := freshnessOf(h); got != row.want {
			t.Errorf("freshnessOf(%q, age %q) = %+v, want %+v", row.header, row.age, got, row.want)
		}
	}
	two := http.Header{"Cache-Control": {"max-age=5", "stale-if-error=6"}}
	if got, want := freshnessOf(two), windows(5*s, none, 6*s); got != want {
		t.Errorf("two lines: got %+v, want %+v", got, want)
	}
}

func FuzzCacheControl(f *testing.F) {
	f.Add("max-age=60, s-maxage=10, no-store", "5")
	f.Add(`private="a, b", no-cache="\"", stale-if-error=1`, "-1")
	f.Add(`,="=",max-age`, "99999999999999999999")
	f.Fuzz(func(t *testing.T, header, age string) {
		w := freshnessOf(http.Header{"Cache-Control": {header}, "Age": {age}})
		for _, d := range []time.Duration{w.TTL, w.StaleWhileRevalidate, w.StaleIfError} {
			if d < 0 && d != registry.Unsaid || d > math.MaxInt32*time.Second {
				t.Fatalf("freshnessOf(%q, %q) has the window %d", header, age, d)
			}
		}
	})
}
