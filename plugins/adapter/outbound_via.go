package adapter

import (
	"context"
	"net"
	"net/http"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// divert makes a transport connect to a Unix socket for each origin of via. The
// operator has named that socket, so no resolver, proxy or check of addresses applies.
func divert(t *http.Transport, via allowlist.Via) {
	direct := t.DialContext
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if path := via.Socket(address); path != "" {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
		return direct(ctx, network, address)
	}
}
