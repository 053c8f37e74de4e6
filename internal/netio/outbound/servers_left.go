package outbound

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// Requests stay with the server that answers, so none of them shows whether an earlier one is still
// dead. The servers that were left are checked instead, until each answers again.

const checkTimeout = 4 * time.Second

type leftServers struct {
	mu        sync.Mutex // protects the fields below
	transport http.RoundTripper
	bases     []*url.URL // nil: no server is checked
	byPlace   map[int]*leftServer
}

type leftServer struct {
	err      error // of the last check; nil: there was none
	failures int
	next     time.Time
}

// A DeadServer is an address that requests have left, and that has failed its last check.
type DeadServer struct {
	Address string
	Err     error
}

// CheckThrough says how [Servers.Check] reaches the servers. The URLs must have no credentials.
func (s *Servers) CheckThrough(transport http.RoundTripper, bases []*url.URL) {
	s.left.mu.Lock()
	defer s.left.mu.Unlock()
	s.left.transport, s.left.bases = transport, bases
	if s.left.byPlace == nil {
		s.left.byPlace = map[int]*leftServer{}
	}
}

func (s *Servers) noteMove(from, to int) {
	s.left.mu.Lock()
	defer s.left.mu.Unlock()
	for at := from; at != to && s.left.bases != nil; at = (at + 1) % s.count {
		if s.left.byPlace[at] == nil {
			s.left.byPlace[at] = &leftServer{}
		}
	}
}

// Check asks each server that was left, unless it backs off from that one. Calls must not overlap.
func (s *Servers) Check(ctx context.Context, now time.Time) {
	var checks sync.WaitGroup
	defer checks.Wait()
	l := &s.left
	l.mu.Lock()
	defer l.mu.Unlock()
	for at, server := range l.byPlace {
		if at == s.First() || now.Before(server.next) {
			continue
		}
		transport, base := l.transport, l.bases[at]
		checks.Go(func() { l.note(at, askHead(ctx, transport, base), now) })
	}
}

func (l *leftServers) note(at int, err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		delete(l.byPlace, at)
		return
	}
	server, pause := l.byPlace[at], retry.Backoff{Min: 4 * time.Second, Max: 30 * time.Second}
	server.failures++
	server.err, server.next = err, now.Add(pause.After(server.failures))
}

// askHead sends no credentials, so a refusal counts as an answer too.
func askHead(ctx context.Context, transport http.RoundTripper, base *url.URL) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	req := &http.Request{Method: http.MethodHead, URL: base, Header: http.Header{}, Close: true}
	resp, err := transport.RoundTrip(req.WithContext(WithDials(ctx)))
	if err != nil {
		return err
	}
	closeBody(resp)
	if isUnavailable(resp) {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	return nil
}

// Dead returns the servers that have failed their last check, in their order. The one in use is
// not among them, because its requests say how it is.
func (s *Servers) Dead() (dead []DeadServer) {
	s.left.mu.Lock()
	defer s.left.mu.Unlock()
	for at, base := range s.left.bases {
		if server := s.left.byPlace[at]; server != nil && server.err != nil && at != s.First() {
			dead = append(dead, DeadServer{Address: base.String(), Err: server.err})
		}
	}
	return dead
}
