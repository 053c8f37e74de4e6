package adapter

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
)

// checkNetwork returns an error if a manifest asks for sockets or the DNS, and the
// configuration grants nothing of that.
func checkNetwork(m *guest.Manifest, n *allowlist.Network) error {
	var errs []error
	if len(m.Sockets) > 0 && !n.GrantsSockets(m.Sockets) {
		entry := m.Sockets[0] + "://HOST:PORT"
		if m.Sockets[0] == allowlist.Unix {
			entry = "unix:///PATH"
		}
		errs = append(errs, fmt.Errorf("its manifest asks for sockets, which the configuration does not grant: allow: [%q] would grant them", entry))
	}
	if m.DNS && !n.GrantsNames() {
		errs = append(errs, errors.New(`its manifest asks for dns, which the configuration does not grant: allow: ["dns:*.example.com"] would grant it`))
	}
	return errors.Join(errs...)
}

// allowSocket returns an error unless both the manifest and the operator allow a socket.
func (o *sender) allowSocket(u *url.URL) error {
	var err error
	switch {
	case !slices.Contains(o.manifest.Sockets, u.Scheme):
		err = allowlist.Denial(fmt.Sprintf("%s is not among what its manifest wants: sockets: [%s] would ask for it", u, u.Scheme))
	case o.network != nil:
		err = o.network.AllowSocket(u)
	}
	return o.denied(err)
}

// denied counts a denial, and adds its code. err may be nil.
func (o *sender) denied(err error) error {
	if err == nil {
		return nil
	}
	o.stats.Denied.Add(1)
	return &httpError{guest.CodeDenied, err}
}

// connect opens a socket that is allowed.
func (o *sender) connect(ctx context.Context, u *url.URL) (net.Conn, error) {
	o.stats.Requests.Add(1)
	conn, err := o.dial(ctx, u)
	if err == nil && u.Scheme == allowlist.TLS {
		conn, err = o.secure(ctx, conn, u)
	}
	if err != nil {
		return nil, o.coded(ctx, failedAt(u.String(), u.Host+u.Path, err))
	}
	return conn, nil
}

// dialer returns a function that connects only to addresses that the operator allows.
// A nil resolver is that of the system.
func (o *sender) dialer(resolver *net.Resolver) func(context.Context, *url.URL) (net.Conn, error) {
	return func(ctx context.Context, u *url.URL) (net.Conn, error) {
		if u.Scheme == allowlist.Unix {
			return new(net.Dialer).DialContext(ctx, "unix", u.Path)
		}
		admit := func(_, address string) error { return o.network.AllowAddress(u, address) }
		return o.silent.dial(ctx, outbound.TransportOptions{Resolver: resolver, Admit: admit, Tunnel: o.proxy, Names: &o.names}, u.Host)
	}
}

// secure starts TLS on a connection, and closes it if that fails. A fixture speaks plain text.
func (o *sender) secure(ctx context.Context, conn net.Conn, u *url.URL) (net.Conn, error) {
	if o.scripted() {
		return conn, nil
	}
	config := o.tls.Config()
	config.ServerName = cmp.Or(config.ServerName, u.Hostname())
	client := tls.Client(conn, config)
	if err := client.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return client, nil
}
