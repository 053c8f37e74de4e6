//go:build !wasip1

package socket

import (
	"context"
	"crypto/tls"
	"net"
)

// TLS stands for the registry's section `tls` in a test. A module does not have it.
var TLS = &tls.Config{}

type wire struct {
	transport
	plain net.Conn
	host  string
}

func open(ctx context.Context, scheme, address string) (*wire, error) {
	network := "tcp"
	if scheme == "unix" {
		network = scheme
	}
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	w := &wire{transport: c, plain: c}
	w.host, _, _ = net.SplitHostPort(address) // a path has no host
	if scheme == "tls" {
		if err := w.startTLS(ctx); err != nil {
			c.Close()
			return nil, err
		}
	}
	return w, nil
}

func (w *wire) startTLS(ctx context.Context) error {
	config := TLS.Clone()
	if config.ServerName == "" {
		config.ServerName = w.host
	}
	secure := tls.Client(w.plain, config)
	w.transport = secure
	return secure.HandshakeContext(ctx)
}
