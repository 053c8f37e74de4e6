package adapter

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"syscall"
)

// ConnectTo makes all further connections of an adapter without a call under way lead to
// conn, which gets their place as a URL. For HTTP, nil refuses the connection.
func ConnectTo(a *Adapter, conn func(url string) net.Conn) {
	out := a.current.Load().out
	out.dial = func(_ context.Context, u *url.URL) (net.Conn, error) { return conn(u.String()), nil }
	out.transport = &http.Transport{DialContext: func(_ context.Context, _, host string) (net.Conn, error) {
		if c := conn("http://" + host); c != nil {
			return c, nil
		}
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}}
}
