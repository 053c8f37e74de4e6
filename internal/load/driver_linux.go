package load

import (
	"context"
	"slices"
)

// openDriver connects the callers of one thread.
func openDriver(ctx context.Context, callers []*caller, o *Options) (driver, error) {
	if slices.ContainsFunc(callers, func(c *caller) bool { return c.server().tls }) {
		return openSockets(ctx, callers, o.TLS, o.Timeout)
	}
	return openLoop(ctx, callers, o.Timeout)
}
