package nacos

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// A tally collects the outcome of one request. Several goroutines may work for that, and
// what they note after the answer, as a subscription does, is not counted.
type tally struct {
	mu      sync.Mutex // protects request
	request traffic.Request
}

type tallyKey struct{}

// withTally returns the context for [Server.admit].
func withTally(ctx context.Context) (context.Context, *tally) {
	t := &tally{}
	return context.WithValue(ctx, tallyKey{}, t), t
}

func (t *tally) note(change func(r *traffic.Request)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.request)
}

func (c *call) noteLookup(key registry.Key, a *registry.Answer, err error) {
	c.tally.note(func(r *traffic.Request) {
		if r.Outcome >= traffic.Refused && err == nil { // the next registry has answered
			r.Outcome = traffic.None
		}
		r.NoteLookup(key, a, err)
	})
}

// notePassing notes that the request is for Nacos. what is its type or its path.
func (c *call) notePassing(what string) {
	c.tally.note(func(r *traffic.Request) {
		r.Outcome, r.Source, r.Name, r.Reason = traffic.None, c.places.Proxied, what, traffic.ReasonProxy
	})
}

// noteRelayed notes the status or the code of Nacos's answer, unless that is a copy.
func (c *call) noteRelayed(code int) {
	if code > http.StatusNetworkAuthenticationRequired { // Nacos's own codes are about the request
		code = http.StatusBadRequest
	}
	c.tally.note(func(r *traffic.Request) {
		if r.Outcome == traffic.None {
			r.Outcome = traffic.OfRelayed(code, r.Writes)
		}
	})
}

// count counts a request. code is that of the node's own error, or else [codeSuccess].
func (s *Server) count(ctx context.Context, t *tally, code int) {
	s.counts.requests.Add(1)
	if code != codeSuccess {
		s.counts.failed.Add(1)
	}
	t.note(func(r *traffic.Request) {
		switch {
		case code == codeSuccess && r.Outcome >= traffic.Refused && r.Reason == "": // the lists show that there is no such name
			r.Outcome = traffic.Negative
		case code == codeSuccess:
			r.Settle(code)
		case errors.Is(ctx.Err(), context.Canceled):
			r.Outcome = traffic.Aborted
		case code != httpStatus(code): // the node uses Nacos's own codes for what it does not find
			r.Settle(http.StatusNotFound)
		default:
			r.Settle(code)
		}
		s.control.Traffic().Count(r)
	})
}
