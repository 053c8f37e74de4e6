package health_test

import (
	"errors"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	ms = time.Millisecond
	s  = time.Second
)

var (
	errFailed = errors.New("failed")
	unreached = &registry.UpstreamError{Err: errFailed}
	timedOut  = &registry.UpstreamError{Err: errFailed, Timeout: true}
)

func status(code int, retryAfter time.Duration) *registry.UpstreamError {
	return &registry.UpstreamError{Err: errFailed, Status: code, RetryAfter: retryAfter}
}

// A source has a monitor that backs off from 1 s to 8 s without jitter, and a clock that begins at a minute.
type source struct {
	*health.Monitor
	now time.Duration
}

func newSource() *source {
	o := health.Options{Name: "r", Recheck: retry.Backoff{Min: s, Max: 8 * s}, Timeout: 2 * s, HardTimeout: 10 * s}
	return &source{health.New(o), time.Minute}
}

// call observes a call that has taken no time. err may be nil.
func (src *source) call(name string, err *registry.UpstreamError) health.Plan {
	return src.Observe(src.now, health.Call{Name: name, Asked: src.now, Confirmed: src.now, Err: err})
}

// failUntilOpen fails calls for different names, and returns how many it took, or 0 if a hundred were not enough.
func (src *source) failUntilOpen(err *registry.UpstreamError) int {
	for n := 1; n <= 100; n++ {
		if src.call(fmt.Sprint(n), err).Opened {
			return n
		}
	}
	return 0
}

// probe lets time pass until a probe is due, and ends it with err. It returns the zero value after a minute without one.
func (src *source) probe(w health.Watching, err *registry.UpstreamError) health.Probe {
	for end := src.now + time.Minute; src.now < end; src.now += health.Round {
		if p := src.Next(src.now, w).Probe; p.Kind != 0 {
			src.call(p.Name, err)
			src.Observe(src.now, health.Probed{Probe: p, Asked: src.now, Err: err})
			return p
		}
	}
	return health.Probe{}
}

func (src *source) state() health.State { return src.Status(src.now).State }
