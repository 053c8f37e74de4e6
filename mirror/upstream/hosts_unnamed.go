package upstream

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// unnamedHosts asks the hosts to which a container registry sends the node, and which the operator has
// not named. An origin may lead only as far into the node's surroundings as it is itself.
type unnamedHosts struct {
	direct  *timedPool // checks the address of each connection
	proxied *timedPool
	log     *slog.Logger
	warning rate.Sometimes
	// farthest is the greatest distance at which the node has dialed the origin. 0: it has not, as behind a proxy.
	farthest atomic.Uint32
}

// A distance says how far from the node an address is.
type distance = uint32

const (
	special distance = iota // such as a cloud's metadata service; no origin leads there
	loopback
	private
	public
)

func distanceOf(addr netip.Addr) distance {
	switch {
	case addr.Unmap().IsLoopback():
		return loopback
	case allowlist.IsPublic(addr):
		return public
	case allowlist.IsPrivate(addr):
		return private
	}
	return special
}

// watchOrigin returns the Admit for the origin's own transport. That learns the distance from real
// connections, because a further lookup in DNS could get another answer.
func (u *unnamedHosts) watchOrigin(servers []*url.URL) func(host, address string) error {
	return func(dialed, address string) error {
		host, _, _ := net.SplitHostPort(dialed)
		isOrigin := slices.ContainsFunc(servers, func(s *url.URL) bool { return strings.EqualFold(s.Hostname(), host) }) // and not a proxy
		if to, err := netip.ParseAddrPort(address); err == nil && isOrigin {
			seen := max(distanceOf(to.Addr()), loopback)
			for was := u.farthest.Load(); was < seen && !u.farthest.CompareAndSwap(was, seen); {
				was = u.farthest.Load()
			}
		}
		return nil
	}
}

func (u *unnamedHosts) admit(host, address string) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return u.allow(host, to.Addr())
}

func (u *unnamedHosts) allow(host string, addr netip.Addr) error {
	if distanceOf(addr) >= cmp.Or(u.farthest.Load(), public) {
		return nil
	}
	err := fmt.Errorf("the origin leads to %.200s at %s, which is more private than its own address; if that is right, add it to hosts", host, addr)
	u.warning.Do(func() { u.log.Warn(err.Error()) })
	return err
}

// RoundTrip implements [http.RoundTripper]. A proxy resolves the host itself, and may know names that the node does not.
func (u *unnamedHosts) RoundTrip(req *http.Request) (*http.Response, error) {
	if proxy, err := http.ProxyFromEnvironment(req); proxy == nil && err == nil {
		return u.direct.RoundTrip(req)
	}
	addresses, _ := net.DefaultResolver.LookupNetIP(req.Context(), "ip", req.URL.Hostname())
	for _, addr := range addresses {
		if err := u.allow(req.URL.Host, addr); err != nil {
			return nil, err
		}
	}
	return u.proxied.RoundTrip(req)
}
