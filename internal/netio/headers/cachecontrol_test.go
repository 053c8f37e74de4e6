package headers_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
)

// spelled lists the fields that are set. A number that is invalid ends in "!".
func spelled(c headers.CacheControl) string {
	var words []string
	for field, value := range reflect.ValueOf(c).Fields() {
		if d, ok := value.Interface().(headers.Delta); ok && d.Present {
			words = append(words, fmt.Sprintf("%s=%d%s", field.Name, d.Value/time.Second, map[bool]string{true: "!"}[d.Invalid]))
		} else if !value.IsZero() {
			words = append(words, field.Name)
		}
	}
	return strings.Join(words, " ")
}

// cacheControls has headers, with | between their lines, and what they say.
var cacheControls = [][2]string{
	{"", ""},
	{",,, ,\tmax-age=5,", "MaxAge=5"},
	{"max-age=1, s-maxage=2, stale-while-revalidate=3|stale-if-error=4", "MaxAge=1 SMaxAge=2 StaleWhileRevalidate=3 StaleIfError=4"},
	{"no-store,no-cache,private,only-if-cached", "NoStore NoCache Private OnlyIfCached"},
	{"must-revalidate, proxy-revalidate, public, must-understand", "MustRevalidate ProxyRevalidate Public MustUnderstand"},
	{`S-MaxAge = 010 ,MAX-AGE="60", No-Cache="a, b"`, "MaxAge=60 SMaxAge=10 NoCache"},
	{"immutable, max-stale=5, no-stores, x-private, ſ-maxage=5, a=no-cache", ""},
	{`a="b, \"max-age=5, public", max-age=7`, "MaxAge=7"},

	// A huge number is a large one.
	{"max-age=2147483646", "MaxAge=2147483646"},
	{"max-age=2147483648", "MaxAge=2147483647"},
	{"stale-if-error=99999999999999999999999", "StaleIfError=2147483647"},

	// Of several numbers the lowest counts, and one that cannot be read is 0.
	{"max-age=5, max-age=500", "MaxAge=5"},
	{"max-age=500|max-age=5", "MaxAge=5"},
	{"max-age=soon, max-age=5", "MaxAge=0!"},
	{"max-age", "MaxAge=0!"},
	{"max-age=", "MaxAge=0!"},
	{"max-age=-1", "MaxAge=0!"},
	{"max-age=+1", "MaxAge=0!"},
	{"max-age=1.5", "MaxAge=0!"},
	{"max-age='5'", "MaxAge=0!"},
	{`max-age="5`, "MaxAge=0!"},
	{`max-age="5"0`, "MaxAge=0!"},
	{"max-age=99999999999999999999999s", "MaxAge=0!"},

	// Wrong syntax allows nothing, and hides no restriction.
	{"no-store; max-age=0", "MaxAge=0 NoStore"},
	{"max-age=60; private", "MaxAge=0! Private"},
	{"public; max-age=60", "MaxAge=0"},
	{"max-age=60, no-cache must-revalidate", "MaxAge=60 NoCache MustRevalidate"},
	{"no-store; must-understand", "NoStore"},
	{`public=a b`, ""},
	{`max-age=60, a="b\", no-cache, public`, "MaxAge=60 NoCache"},
	{`a="b|max-age=5`, "MaxAge=5"},
	{`a="b, Private, no-store, c="`, "NoStore Private"},
}

func TestCacheControlHasOneReading(t *testing.T) {
	for _, row := range cacheControls {
		if got := spelled(headers.ParseCacheControl(strings.Split(row[0], "|"))); got != row[1] {
			t.Errorf("%s: %q, want %q", row[0], got, row[1])
		}
	}
}

func TestReadingCacheControlAllocatesNothing(t *testing.T) {
	for _, row := range cacheControls {
		lines := strings.Split(row[0], "|")
		if n := testing.AllocsPerRun(10, func() { headers.ParseCacheControl(lines) }); n != 0 {
			t.Errorf("%s: %v allocations, want 0", row[0], n)
		}
	}
}

func TestCDNCacheControlCountsOnlyIfItIsValid(t *testing.T) {
	for header, want := range map[string]string{
		"max-age=9;a=b, no-cache=?0|private": "MaxAge=9 Private",
		"max-age=5, max-age=9":               "MaxAge=9",
		"max-age=2147483648":                 "MaxAge=2147483647",
		"unknown":                            "",
		"":                                   "invalid",
		"no-cache=?0":                        "invalid",
		`private, max-age="9"`:               "invalid",
		"Max-Age=9":                          "invalid",
		"max-age =9":                         "invalid",
	} {
		c, ok := headers.ParseCDNCacheControl(strings.Split(header, "|"))
		got := spelled(c)
		if !ok {
			got += "invalid"
		}
		if got != want {
			t.Errorf("%s: %q, want %q", header, got, want)
		}
	}
}

func FuzzCacheControl(f *testing.F) {
	for _, row := range cacheControls {
		f.Add(row[0], "")
	}
	f.Add(`a="b`, `c="`)
	f.Fuzz(func(t *testing.T, before, after string) {
		c := headers.ParseCacheControl([]string{before})
		cdn, _ := headers.ParseCDNCacheControl([]string{before})
		for _, d := range []headers.Delta{c.MaxAge, c.SMaxAge, c.StaleWhileRevalidate, c.StaleIfError, cdn.MaxAge} {
			if d.Value < 0 || d.Value > headers.MaxDelta || d.Invalid && d.Value != 0 {
				t.Errorf("%q has %+v", before, d)
			}
		}
		if more := headers.ParseCacheControl([]string{before, after}); c.MaxAge.Present && more.MaxAge.Value > c.MaxAge.Value {
			t.Errorf("the line %q extends the max-age of %q", after, before)
		}
		line := before + ", private, no-store, " + after
		if c := headers.ParseCacheControl([]string{line}); !c.Private || !c.NoStore {
			t.Errorf("%q is read as %s", line, spelled(c))
		}
	})
}
