package fetch

import (
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// freshnessOf reads Cache-Control as a shared cache does. must-revalidate and its like
// forbid stale answers only while the registry works: many frameworks send them
// by default, and they would forbid any answer during an outage. A registry that
// wants that sends stale-if-error=0.
func freshnessOf(h http.Header) registry.Freshness {
	cc := headers.ParseCacheControl(h.Values("Cache-Control"))
	f := registry.NoWishes
	f.NoStore = cc.NoStore || cc.Private
	f.StaleWhileRevalidate, f.StaleIfError = windowOf(cc.StaleWhileRevalidate), windowOf(cc.StaleIfError)
	age, _ := ageOf(h)
	switch {
	case cc.NoCache:
		f.TTL = 0
	case cc.SMaxAge.Present:
		f.TTL = max(0, cc.SMaxAge.Value-age)
	case cc.MaxAge.Present:
		f.TTL = max(0, cc.MaxAge.Value-age)
	}
	if cc.NoCache || cc.MustRevalidate || cc.ProxyRevalidate {
		f.StaleWhileRevalidate = 0
	}
	return f
}

func windowOf(d headers.Delta) time.Duration {
	if !d.Present {
		return registry.Unsaid
	}
	return d.Value
}
