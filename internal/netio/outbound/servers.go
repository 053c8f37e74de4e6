package outbound

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"
)

// Servers remembers which of a source's equal servers works. Its users have the addresses, and name
// them by position. It is safe for concurrent use, so lookups, watches and a proxy can share it.
type Servers struct {
	count int
	first atomic.Int32
	left  leftServers
}

// NewServers returns a list of count servers, at least one.
func NewServers(count int) *Servers { return &Servers{count: count} }

// First returns the position of the server with which the next request begins.
func (s *Servers) First() int { return int(s.first.Load()) }

// Use lets further requests begin with this server.
func (s *Servers) Use(at int) { s.noteMove(int(s.first.Swap(int32(at))), at) }

// Leave notes that a server has failed. Many requests that fail together skip only that server.
func (s *Servers) Leave(at int) { s.move(at, (at+1)%s.count) }

func (s *Servers) move(from, to int) {
	if s.first.CompareAndSwap(int32(from), int32(to)) {
		s.noteMove(from, to)
	}
}

// Try calls ask for one server after the other, until one has answered or ctx ends. The context of
// each call ends when the call returns, or after an equal share of the time that ctx has left.
// If all servers fail, the request may be at fault, and their order stays.
func (s *Servers) Try(ctx context.Context, ask func(share context.Context, at int) (answered bool)) {
	first := s.First()
	for i := range s.count {
		at := (first + i) % s.count
		share, cancel := shareOf(ctx, s.count-i)
		answered := ask(share, at)
		cancel()
		switch {
		case errors.Is(ctx.Err(), context.Canceled):
			return
		case answered && i > 0:
			s.Use(at)
			return
		case answered:
			return
		case ctx.Err() != nil && i < s.count-1: // a long poll has left no time for the others
			s.move(first, (at+1)%s.count)
			return
		}
	}
}

type expectedKey struct{}

// ExpectWithin returns a context in which [Share] shares out only this much time, and gives the
// last server the rest. A generous deadline then does not delay the step to the next server.
func ExpectWithin(ctx context.Context, usual time.Duration) context.Context {
	return context.WithValue(ctx, expectedKey{}, usual)
}

// Share returns the time for the next of some servers, so that a dead one leaves time for the others.
// It is at most the given time.
func Share(ctx context.Context, servers int, most time.Duration) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return most
	}
	left := time.Until(deadline)
	if usual, ok := ctx.Value(expectedKey{}).(time.Duration); ok && servers > 1 {
		left = min(left, usual)
	}
	return min(most, left/time.Duration(servers))
}

func shareOf(ctx context.Context, servers int) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && servers > 1 {
		return context.WithTimeout(ctx, Share(ctx, servers, time.Until(deadline)))
	}
	return context.WithCancel(ctx)
}

// A Send sends a request with this context to the server at a position.
type Send func(ctx context.Context, at int) (*http.Response, error)

// Write sends a request that must not arrive twice. It goes on to the next server only if the
// request was certainly not sent. See [OutcomeOf] for what its results mean.
func (s *Servers) Write(ctx context.Context, send Send) (*http.Response, error) {
	var failed error
	for i, first := 0, s.First(); ; i++ {
		at, began := (first+i)%s.count, time.Now()
		resp, err := send.traced(ctx, at)
		if err == nil {
			if isUnavailable(resp) {
				s.Leave(at)
			}
			return resp, nil
		}
		s.blame(ctx, at, time.Since(began))
		failed = after(err, failed)
		if OutcomeOf(nil, err) != NotSent || ctx.Err() != nil || i == s.count-1 {
			return nil, failed
		}
	}
}

// Read sends a request that may be repeated. It asks the next server after an error, after a status
// from 502 to 504, or when a server has been silent for hold plus patience. hold is how long a server
// may delay a long poll. The silent server can still win (a hedged request), so calls of send overlap.
//
// The caller must end ctx when it has read the response.
func (s *Servers) Read(ctx context.Context, hold, patience time.Duration, send Send) (*http.Response, error) {
	if s.count == 1 {
		return send(ctx, 0)
	}
	first, asked := s.First(), 0
	running := attempts{ended: make(chan attempt), cancels: map[int]context.CancelFunc{}}
	defer running.abandon()
	var unavailable *http.Response
	var failed error
	for {
		var silence <-chan time.Time
		if asked == 0 || asked < s.count && ctx.Err() == nil {
			running.start(ctx, (first+asked)%s.count, send)
			asked, silence = asked+1, time.After(hold+patience)
		}
		if len(running.cancels) == 0 {
			break
		}
		switch a, ended := running.next(silence); {
		case !ended:
		case a.err != nil:
			s.blame(ctx, a.at, a.took-hold)
			failed = after(a.err, failed)
		case isUnavailable(a.resp):
			closeBody(unavailable)
			unavailable = a.resp
		default:
			if closeBody(unavailable); a.at != first {
				s.Use(a.at)
			}
			return a.resp, nil
		}
	}
	if unavailable != nil {
		return unavailable, nil
	}
	return nil, failed
}

// suspectAfter is the silence that counts against a server even if the client gives up first.
// Otherwise impatient clients would never leave a server that hangs.
const suspectAfter = 900 * time.Millisecond

// blame leaves a server that has not answered, unless the client gave it no time.
func (s *Servers) blame(ctx context.Context, at int, silent time.Duration) {
	if !errors.Is(context.Cause(ctx), context.Canceled) || silent >= suspectAfter {
		s.Leave(at)
	}
}

func isUnavailable(resp *http.Response) bool {
	return resp.StatusCode >= http.StatusBadGateway && resp.StatusCode <= http.StatusGatewayTimeout
}

// after adds only the text of earlier errors, because the last one decides whether a write was sent.
func after(last, earlier error) error {
	if earlier == nil {
		return last
	}
	return fmt.Errorf("%w; before: %s", last, earlier.Error())
}
