//go:build wasip1

package socket

import (
	"context"
	"math"
	"os"
	"time"
	"unsafe"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
)

//go:wasmimport edgecache_v1 sock_open
func importOpen(url unsafe.Pointer, length uint32, timeout int32) int32

//go:wasmimport edgecache_v1 sock_tls
func importTLS(fd, timeout int32) int32

// Package x509 reads this file when a library first verifies a server. The host has the
// authorities of the registry there.
var _ = os.Setenv("SSL_CERT_FILE", "/edgecache/roots.pem")

// A wire is a descriptor of the host. It does not block, so Go's poller waits for it.
type wire struct {
	transport
	fd int32
}

func open(ctx context.Context, scheme, address string) (*wire, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	url := scheme + "://" + address
	fd := importOpen(unsafe.Pointer(unsafe.StringData(url)), uint32(len(url)), timeout(ctx))
	if fd < 0 {
		return nil, edgecache.Code(fd)
	}
	return &wire{os.NewFile(uintptr(fd), url), fd}, nil
}

func (w *wire) startTLS(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if code := importTLS(w.fd, timeout(ctx)); code != 0 {
		return edgecache.Code(code)
	}
	return nil
}

// timeout returns the milliseconds that a context has left, or 0 if it has no deadline.
func timeout(ctx context.Context) int32 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	return int32(min(max(time.Until(deadline).Milliseconds(), 1), math.MaxInt32))
}
