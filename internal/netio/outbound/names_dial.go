package outbound

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"syscall"
	"time"
)

// These are the values of a [net.Dialer], which cannot be given addresses that are known already.
const (
	familyHeadStart = 300 * time.Millisecond // of the first address's IP version over the other (RFC 8305)
	shortestAttempt = 2 * time.Second
)

// Dial opens a TCP connection as d would, but to an address from [Names.Lookup]. d's Control sees each address.
func (n *Names) Dial(ctx context.Context, d *net.Dialer, hostPort string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(hostPort)
	if _, notIP := netip.ParseAddr(name); err != nil || notIP == nil || name == "" {
		return d.DialContext(ctx, "tcp", hostPort)
	}
	if d.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.Timeout)
		defer cancel()
	}
	addrs, err := n.Lookup(ctx, d.Resolver, name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	got := dialFamilies(ctx, d, addrs, port)
	if got.err != nil {
		return nil, got.err
	}
	return n.Track(got.conn, name, got.addr), nil
}

type dialResult struct {
	conn net.Conn
	addr netip.Addr
	err  error
}

// dialFamilies tries IPv4 and IPv6 side by side, because one of them may lead nowhere.
func dialFamilies(ctx context.Context, d *net.Dialer, addrs []netip.Addr, port string) dialResult {
	var preferred, others []netip.Addr
	for _, addr := range addrs {
		if addr.Is4() == addrs[0].Is4() {
			preferred = append(preferred, addr)
		} else {
			others = append(others, addr)
		}
	}
	if len(others) == 0 {
		return dialInTurn(ctx, d, preferred, port)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	headStart, endHeadStart := context.WithTimeout(ctx, familyHeadStart)
	fallback := make(chan dialResult)
	go func() {
		<-headStart.Done()
		got := dialInTurn(ctx, d, others, port)
		if got.err == nil {
			cancel()
		}
		fallback <- got
	}()
	first := dialInTurn(ctx, d, preferred, port)
	if first.err == nil {
		cancel()
	}
	endHeadStart()
	second := <-fallback
	switch {
	case second.err != nil:
		return first
	case first.err == nil:
		_ = second.conn.Close() // nothing was sent
		return first
	}
	return second
}

// dialInTurn gives each address a share of the time. If all fail, it returns the first error.
func dialInTurn(ctx context.Context, d *net.Dialer, addrs []netip.Addr, port string) dialResult {
	var failed error
	for i, addr := range addrs {
		if err := ctx.Err(); err != nil {
			return dialResult{err: cmp.Or[error](failed, &net.OpError{Op: "dial", Net: "tcp", Err: err})}
		}
		attempt := *d
		if deadline, ok := ctx.Deadline(); ok {
			attempt.Timeout = max(time.Until(deadline)/time.Duration(len(addrs)-i), shortestAttempt)
		}
		conn, err := attempt.DialContext(ctx, "tcp", net.JoinHostPort(addr.String(), port))
		if err == nil {
			return dialResult{conn: conn, addr: addr}
		}
		failed = cmp.Or(failed, err)
	}
	return dialResult{err: failed}
}

// Track follows a connection that the caller has made to an address from [Names.Lookup].
// The caller must use the connection that it returns.
func (n *Names) Track(conn net.Conn, name string, addr netip.Addr) net.Conn {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	if h == nil {
		return conn
	}
	return &trackedConn{Conn: conn, names: n, host: h, addr: addr, at: h.connected(addr, time.Now())}
}

// Hold counts the addresses that have connections now as in use, until release is called. That is for a
// client which learns further servers from the first, and may then have no connection to the name any more.
func (n *Names) Hold() (release func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var undo []func()
	for _, h := range n.hosts {
		for addr := range h.used {
			at := h.connected(addr, time.Now())
			undo = append(undo, func() { h.disconnected(addr, at) })
		}
	}
	return sync.OnceFunc(func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, disconnect := range undo {
			disconnect()
		}
	})
}

// HasMoved reports whether the host name of a connection has left its address. conn is a result of
// [Names.Dial] or [Names.Track], without anything around it. HasMoved never waits.
func HasMoved(conn net.Conn) bool {
	c, ok := conn.(*trackedConn)
	if !ok {
		return false
	}
	c.names.mu.Lock()
	defer c.names.mu.Unlock()
	c.names.refresh(c.host)
	return c.at.left
}

type trackedConn struct {
	net.Conn
	names  *Names
	host   *host
	addr   netip.Addr
	at     *address
	closed sync.Once
}

func (c *trackedConn) Close() error {
	c.closed.Do(func() {
		c.names.mu.Lock()
		defer c.names.mu.Unlock()
		c.host.disconnected(c.addr, c.at)
	})
	return c.Conn.Close()
}

// SyscallConn lets an [Inline] make its own system calls.
func (c *trackedConn) SyscallConn() (syscall.RawConn, error) {
	if conn, ok := c.Conn.(syscall.Conn); ok {
		return conn.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// CloseWrite is for the sockets of adapters.
func (c *trackedConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}

// GRPCDialer returns the argument of grpc.WithContextDialer for a client of these servers. It is nil if the
// environment has a proxy for one of them, which resolves the name, and which gRPC uses only with its own dialer.
func (n *Names) GRPCDialer(hostPorts ...string) func(context.Context, string) (net.Conn, error) {
	for _, hostPort := range hostPorts {
		proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: hostPort}})
		if proxy != nil || err != nil {
			return nil
		}
	}
	return func(ctx context.Context, hostPort string) (net.Conn, error) {
		return n.Dial(ctx, new(net.Dialer), hostPort)
	}
}
