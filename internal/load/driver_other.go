//go:build !linux

package load

import "context"

// openDriver connects the callers of one thread.
func openDriver(ctx context.Context, callers []*caller, o *Options) (driver, error) {
	return openSockets(ctx, callers, o.TLS, o.Timeout)
}
