package cache

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	// passedFailures in a row are an outage if they were for as many paths, or if no connection could be made.
	passedFailures = fault.PassedFailures
	passedLasts    = fault.PassedLasts
)

// passedCalls are the requests that a mirror or a proxy has sent past the cache. Clients
// choose them, so they only inform operators: the breaker and the probes never see them.
type passedCalls struct {
	mu       sync.Mutex    // protects the fields below
	failures uint64        // since the start
	answered time.Duration // cache time of the last answer; 0: none
	streak   passedStreak
	nextLog  time.Duration // the cache time before which no further failure is logged
	logged   bool          // the log says that they fail
}

// A passedStreak is the failures since the source last answered.
type passedStreak struct {
	failures    int
	paths       []string // the first few for which the source was not reached
	unconnected bool
	last        time.Duration
	why         fault.Reason
}

// Passed notes how a request to a registry has ended that went past the cache. status is 0 with an error.
func (c *Cache) Passed(registryName, path string, status int, err error) {
	u := c.ups.Load().byName[registryName]
	if u == nil {
		return
	}
	unreached := err != nil || status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
	broken := status == http.StatusInternalServerError && u.Kind == registry.KindResponse // Consul and Nacos also refuse a bad request with it
	if !unreached && !broken {
		recovered := u.passed.noteAnswer(c.now())
		if recovered {
			c.opts.Logger.Info("requests past the cache are answered again", "registry", u.Name)
		}
		return
	}
	failure := passedFailure{path: path, unreached: unreached, why: fault.Reason{Cause: fault.OfStatus(status), Text: fmt.Sprint("status ", status)}}
	if err != nil {
		failure.why, failure.unconnected = reasonOf(&registry.UpstreamError{Err: err}), outbound.OutcomeOf(nil, err) == outbound.NotSent
	}
	news := u.passed.noteFailure(failure, u.heardItself(), c.now())
	if news {
		c.opts.Logger.Warn("requests past the cache fail; edgecache status says more", "registry", u.Name, "err", failure.why.Text)
	}
}

// noteWrite is Passed for the write of a value. A refusal concerns that write alone.
func (c *Cache) noteWrite(ctx context.Context, u *upstream, name string, err error) {
	u.breaker.CountCall()
	switch {
	case err == nil:
		c.Passed(u.Name, name, http.StatusOK, nil)
	case errors.Is(ctx.Err(), context.Canceled):
	case errors.Is(err, registry.ErrWriteUnknown) || noAnswer(u.failure(ctx, err)):
		c.Passed(u.Name, name, 0, err)
	}
}

type passedFailure struct {
	path                   string
	unreached, unconnected bool
	why                    fault.Reason
}

// heardItself returns when the source last answered the cache. That of a leaf hears only the parent.
func (u *upstream) heardItself() time.Duration {
	if u.heir != nil {
		return -1
	}
	return u.breaker.Status().LastHeard
}

func (p *passedCalls) noteAnswer(now time.Duration) (recovered bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recovered = p.logged
	p.answered, p.streak, p.logged = now, passedStreak{}, false
	return recovered
}

// noteFailure reports whether the log should get the failure.
func (p *passedCalls) noteFailure(f passedFailure, heard, now time.Duration) (news bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.streak
	if heard > s.last {
		*s = passedStreak{}
	}
	p.failures++
	s.failures++
	s.last, s.why, s.unconnected = now, f.why, f.unconnected
	if f.unreached && len(s.paths) < passedFailures && !slices.Contains(s.paths, f.path) {
		s.paths = append(s.paths, f.path)
	}
	if now < p.nextLog {
		return false
	}
	p.nextLog, p.logged = now+passedLasts, true
	return true
}

// condition returns why the requests fail, if they do, and whether that shows an outage.
func (p *passedCalls) condition(heard, now time.Duration) (why fault.Reason, down bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.streak
	if s.failures < passedFailures || heard > s.last || now-s.last > passedLasts {
		return fault.Reason{}, false
	}
	return s.why, s.unconnected || len(s.paths) == passedFailures
}

// totals returns the number of failures, and the cache time of the last answer or -1.
func (p *passedCalls) totals() (failures uint64, answered time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answered == 0 {
		return p.failures, -1
	}
	return p.failures, p.answered
}
