package cache

import (
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// parentFailures are the last questions in a row for which a leaf's parent had no answer. Once the
// copies have expired, no stale answer shows the outage any more.
type parentFailures struct {
	count atomic.Int64
	last  atomic.Int64 // cache time
}

// note takes the parent's failure, or nil for an answer.
func (p *parentFailures) note(err *registry.UpstreamError, now time.Duration) {
	switch {
	case err == nil:
		p.count.Store(0)
	case !err.Harmless:
		p.last.Store(int64(now))
		p.count.Add(1)
	}
}

// hold lapses, because no further client may ask.
func (p *parentFailures) hold(now time.Duration) bool {
	return p.count.Load() >= fault.PassedFailures && now-time.Duration(p.last.Load()) < passingLasts
}
