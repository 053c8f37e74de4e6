// Package watchdog has the time limit for a request whose other side may have a good reason to
// take long, and can be asked whether it has.
package watchdog

import (
	"context"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// askEvery is the time between two calls of a watchdog's function.
const askEvery = time.Second

// WithTimeout is like [context.WithTimeout], but the time begins anew whenever busy returns true.
// If the time runs out, the context's cause is [context.DeadlineExceeded]. busy is called each
// second, and never after stop has returned.
func WithTimeout(parent context.Context, limit time.Duration, busy func(context.Context) bool) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	expiry := time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	var asking sync.WaitGroup
	asking.Go(func() {
		defer expiry.Stop()
		for retry.Sleep(ctx, askEvery) == nil {
			if busy(ctx) {
				expiry.Reset(limit)
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		asking.Wait()
	}
}
