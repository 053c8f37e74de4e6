package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A dialer connects the clients of a feed to brokers.
type dialer struct {
	secure *certs.Client // nil: without TLS
	names  outbound.Names
}

func (d *dialer) dial(ctx context.Context, _, broker string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	tcp, err := d.names.Dial(ctx, new(net.Dialer), broker)
	if err != nil {
		return nil, err
	}
	if d.secure == nil {
		return brokerConn{tcp, tcp}, nil
	}
	config := d.secure.Config()
	host, _, _ := net.SplitHostPort(broker)
	config.ServerName = cmp.Or(config.ServerName, host)
	encrypted := tls.Client(tcp, config)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = tcp.Close() // the handshake's error says more
		return nil, err
	}
	return brokerConn{encrypted, tcp}, nil
}

// A brokerConn takes no request once the broker's name has moved. The client writes each request at once, and
// repeats on a new connection one of which nothing was written. A consumer thus goes on at its offsets.
type brokerConn struct {
	net.Conn
	tcp net.Conn
}

func (c brokerConn) Write(request []byte) (int, error) {
	if outbound.HasMoved(c.tcp) {
		return 0, fmt.Errorf("%w: %w", outbound.ErrMoved, net.ErrClosed)
	}
	return c.Conn.Write(request)
}
