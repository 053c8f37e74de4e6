package dns

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/unmatched"
)

// guests decides for whom names are forwarded. A server that forwards for anybody
// is a weapon: strangers let it send long answers to whom they want to harm.
type guests struct {
	named    []netip.Prefix                 // by the options
	patterns unmatched.Patterns[netip.Addr] // of named

	mu   sync.Mutex // protects the fields below
	read time.Time
	near []netip.Prefix // the networks of this machine's interfaces
}

// nearKept is how long the networks of the interfaces count as known.
const nearKept = 10 * time.Second

// serves reports whether names are forwarded for a client.
func (g *guests) serves(client netip.Addr) bool {
	client = client.Unmap().WithZone("")
	g.patterns.Try(client)
	return client.IsLoopback() || contains(g.named, client) || contains(g.neighbours(), client)
}

func (g *guests) neighbours() []netip.Prefix {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.read) > nearKept {
		g.near, g.read = g.near[:0:0], time.Now()
		addresses, _ := net.InterfaceAddrs() // without them, only the named networks count
		for _, a := range addresses {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Bits() > 0 {
				g.near = append(g.near, p.Masked())
			}
		}
	}
	return g.near
}

func contains(networks []netip.Prefix, a netip.Addr) bool {
	for _, n := range networks {
		if n.Contains(a) {
			return true
		}
	}
	return false
}

// networksOf reads networks, which must be valid.
func networksOf(texts []string) (networks []netip.Prefix) {
	for _, text := range texts {
		if n, err := addresses.ParseNetwork(text); err == nil {
			networks = append(networks, n)
		}
	}
	return networks
}
