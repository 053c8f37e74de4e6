package link

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A target is one way to an entry of parent.address. A balancer or a proxy may lead to another
// parent each time.
type target struct {
	name    string   // host:port
	address string   // ip:port, or for a proxy the name; "": the host was not looked up yet
	proxy   *url.URL // nil: the leaf dials the address itself
}

// ways returns what finds the targets of an entry of parent.address.
func (o ParentOptions) ways(names *outbound.Names, name string) (ways []func(context.Context) outcome) {
	known := func(o outcome) { ways = append(ways, func(context.Context) outcome { return o }) }
	choose, optional, err := o.proxy()
	if err != nil {
		known(outcome{err: target{name: name}.blame(fmt.Errorf("parent.%w", err))})
		return ways
	}
	if choose != nil && choose(name) != nil {
		if known(outcome{found: []target{{name, name, choose(name)}}}); !optional {
			return ways
		}
	}
	return append(ways, func(ctx context.Context) outcome { return resolve(ctx, names, name) })
}

func resolve(ctx context.Context, names *outbound.Names, name string) (o outcome) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(name)
	addrs, err := names.Lookup(ctx, nil, host)
	if err != nil {
		t := target{name: name}
		return outcome{err: t.blame(explain(err, t))}
	}
	for _, addr := range addrs {
		o.found = append(o.found, target{name: name, address: net.JoinHostPort(addr.String(), port)})
	}
	return o
}

// rank is lower for a target that is tried earlier. A leaf keeps to the way that has worked, and begins
// with the proxy. The target that it used last comes behind the others of that way.
func (t target) rank(last target) int {
	wasDirect := last.address != "" && last.proxy == nil
	switch {
	case wasDirect != (t.proxy == nil):
		return 2
	case t.address == last.address:
		return 1
	}
	return 0
}

// A dialer is [net.Dialer.DialContext], or the network of a test.
type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// connect returns a connection on which nothing was said to the parent yet.
func (t target) connect(ctx context.Context, dial dialer, names *outbound.Names) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if t.proxy == nil {
		conn, err := dial(ctx, "tcp", t.address)
		if err != nil {
			return nil, explain(err, t)
		}
		at, _ := netip.ParseAddrPort(t.address) // the dial has read it
		return names.Track(conn, t.host(), at.Addr()), nil
	}
	conn, err := dial(ctx, "tcp", outbound.ProxyAddress(t.proxy))
	if err != nil {
		return nil, fmt.Errorf("the proxy cannot be reached (%w); start it, or correct %s", bare(err), whereProxy)
	}
	if conn, err = outbound.Tunnel(ctx, conn, t.proxy, t.address); err != nil {
		return nil, explainProxy(err, t)
	}
	return conn, nil
}

func (t target) host() string {
	host, _, _ := net.SplitHostPort(t.name)
	return host
}

// isLocal reports whether the connection stays on this machine. The loopback of a proxy may be another's.
func (t target) isLocal() bool {
	return isLoopback(t.host()) && (t.proxy == nil || isLoopback(t.proxy.Hostname()))
}

func isLoopback(host string) bool {
	addr, _ := netip.ParseAddr(host)
	return addr.IsLoopback() || host == "localhost"
}

func (t target) String() string {
	switch {
	case t.proxy != nil:
		return t.name + " (through the proxy " + outbound.ProxyAddress(t.proxy) + ")"
	case t.address == "" || t.address == t.name:
		return t.name
	}
	return t.name + " (" + t.address + ")"
}

func (t target) blame(err error) error { return fmt.Errorf("%s: %w", t, err) }
