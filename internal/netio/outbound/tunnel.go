package outbound

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

// ProxyAddress returns the host and port of a proxy's URL, for
// [TransportOptions.Tunnel]. The error does not repeat the URL, which may have a password.
func ProxyAddress(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Port() == "" || text != "http://"+u.Host && text != "http://"+u.Host+"/" {
		return "", errors.New("http://HOST:PORT expected, without a user or a path")
	}
	return u.Host, nil
}

// tunnel connects to a host through the proxy. It resolves the host itself, and gives
// the proxy an address that was admitted. A name could lead the proxy anywhere.
func (o TransportOptions) tunnel(ctx context.Context, d *net.Dialer, host string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(host)
	if err != nil {
		return nil, err
	}
	resolving, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	addrs, err := o.Resolver.LookupNetIP(resolving, "ip", name)
	if err != nil {
		return nil, err
	}
	var first error
	for _, addr := range addrs {
		address := net.JoinHostPort(addr.Unmap().WithZone("").String(), port)
		if err := o.Admit(host, address); err != nil {
			first = cmp.Or(first, err)
			continue
		}
		conn, err := d.DialContext(ctx, "tcp", o.Tunnel)
		if err != nil {
			return nil, fmt.Errorf("proxy: %w", err)
		}
		if err = connect(ctx, conn, address); err == nil {
			return conn, nil
		}
		_ = conn.Close()
		first = cmp.Or(first, fmt.Errorf("proxy %s: CONNECT %s: %w", o.Tunnel, address, err))
	}
	return nil, first
}

// connect asks the proxy at the other end of conn for a tunnel to an address.
func connect(ctx context.Context, conn net.Conn, address string) error {
	_ = conn.SetDeadline(time.Now().Add(connectTimeout)) // it fails only if conn is closed, and then so does the rest
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{"User-Agent": {"edgecache"}}}
	if err := request.Write(conn); err != nil {
		return err
	}
	// In HTTP and TLS the client speaks first, so the reader takes nothing of the tunnel.
	// The answer's body is the tunnel, and must not be closed.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxHeaderBytes)), request)
	if err != nil {
		return err
	}
	if answer.StatusCode/100 != 2 {
		return fmt.Errorf("status %d", answer.StatusCode)
	}
	return conn.SetDeadline(time.Time{})
}
