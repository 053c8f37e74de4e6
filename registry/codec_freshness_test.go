package registry_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestTheEndOfAValueSurvivesItsBinaryForm(t *testing.T) {
	const s = time.Second
	for _, c := range []struct{ put, want registry.Freshness }{
		{registry.Freshness{TTL: 30 * s, StaleWhileRevalidate: 10 * s, StaleIfError: 60 * s, Expires: 40 * s},
			registry.Freshness{TTL: 30 * s, StaleWhileRevalidate: 10 * s, StaleIfError: 60 * s, Expires: 40 * s}},
		{registry.Freshness{TTL: 30 * s, StaleWhileRevalidate: 300 * s, StaleIfError: 5 * s, Expires: 5 * s},
			registry.Freshness{TTL: 5 * s, StaleIfError: 5 * s, Expires: 5 * s}},
		{registry.Freshness{TTL: s, StaleWhileRevalidate: s, StaleIfError: s + 1},
			registry.Freshness{TTL: s, StaleWhileRevalidate: s, StaleIfError: s}},
		{registry.Freshness{TTL: 30 * s, StaleWhileRevalidate: 300 * s, StaleIfError: 7200 * s, Expires: 3600*s + s/2},
			registry.Freshness{TTL: 30 * s, StaleWhileRevalidate: 300 * s, StaleIfError: 7200 * s, Expires: 3600 * s}},
		{registry.NoWishes, registry.NoWishes},
	} {
		e := fullEntry()
		e.Record.Wishes = c.put
		got, err := registry.ParseEntry(registry.AppendEntry(nil, e))
		if err != nil {
			t.Fatal(err)
		}
		if got.Record.Wishes != c.want {
			t.Errorf("%+v is read as %+v, want %+v", c.put, got.Record.Wishes, c.want)
		}
	}
}
