package kubernetes

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// pulse is the time between two pings of a follower.
const pulse = 2 * time.Second

// ping ends the follower once the API server has given no answer from its store
// for the time of grace. Watches do not show that: they stay open and silent if the
// store fails or the network drops their packets. A list of one name costs the store
// a single read.
func (f *follower) ping(ctx context.Context) {
	namespace := cmp.Or(f.feeds[0].namespace, "default")
	q := url.Values{"fieldSelector": {"metadata.name=edgecache-ping"}}
	for answered := time.Now(); retry.Sleep(ctx, pulse) == nil; {
		left := max(grace-time.Since(answered), pulse)
		_, _, err := f.s.pageUntil(ctx, left, endpointSlices(), namespace, q, true)
		switch {
		case err == nil || statusOf(err) == http.StatusTooManyRequests:
			answered = time.Now()
		case ctx.Err() == nil && time.Since(answered) >= grace:
			f.end(err)
			return
		}
	}
}
