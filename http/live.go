package http

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
)

// live is the part of the configuration that a reload can change. A reload
// replaces it as a whole, and a request uses the one from its beginning.
type live struct {
	cors    []string
	corsAny bool
	maxAge  time.Duration
	zones   []zoneNetwork // the smallest networks first
	trusted []netip.Prefix
	limits  Limits
	http2   bool

	patterns patterns
}

type zoneNetwork struct {
	network netip.Prefix
	zone    string
}

// newLive converts options, which must be valid.
func newLive(o Options, p patterns) *live {
	l := &live{cors: slices.Clone(o.CORS), corsAny: slices.Contains(o.CORS, "*"), maxAge: o.MaxAge, limits: o.Limits, http2: o.HTTP2, patterns: p}
	for zone, networks := range o.Zones {
		for _, n := range networks {
			if p, err := addresses.ParseNetwork(n); err == nil {
				l.zones = append(l.zones, zoneNetwork{p, zone})
			}
		}
	}
	slices.SortFunc(l.zones, func(a, b zoneNetwork) int {
		return cmp.Or(cmp.Compare(b.network.Bits(), a.network.Bits()), cmp.Compare(a.zone, b.zone))
	})
	for _, n := range o.TrustedProxies {
		if p, err := addresses.ParseNetwork(n); err == nil {
			l.trusted = append(l.trusted, p)
		}
	}
	return l
}

// trusts reports whether an address is that of a trusted proxy.
func (l *live) trusts(a netip.Addr) bool {
	for i := range l.trusted {
		if l.trusted[i].Contains(a) {
			l.patterns.proxies.Try(a)
			return true
		}
	}
	return false
}

// namesOrigin reports whether http.cors has the origin of a web page itself, and not only *.
func (l *live) namesOrigin(origin string) bool {
	i := slices.Index(l.cors, origin)
	if i >= 0 {
		l.patterns.origins.Try(l.cors[i]) // origin would escape to the heap
	}
	return i >= 0
}
