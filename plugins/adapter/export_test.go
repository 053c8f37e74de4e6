package adapter

import (
	"context"
	"net"
	"net/url"
)

// ConnectTo makes all sockets of an adapter that has made no call yet lead to conn.
func ConnectTo(a *Adapter, conn func() net.Conn) {
	a.current.Load().out.dial = func(context.Context, *url.URL) (net.Conn, error) { return conn(), nil }
}
