package outbound

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
)

// Requests go to the servers that answer, so none of them shows whether another one is still
// dead. The servers that were left are checked instead, until each answers again. So is a balanced
// server that keeps its requests waiting: it may hang, or they may be long polls.

const checkTimeout = 4 * time.Second

// An absence is the time for which requests have left a server.
type absence struct {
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
	s.mu.Lock()
	defer s.mu.Unlock()
	for at, base := range bases {
		s.list[at].Base, s.list[at].Transport = base, transport
	}
}

func (s *Servers) noteMove(from, to int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for at := from; at != to; at = (at + 1) % s.count {
		s.list[at].leaveLocked()
	}
}

func (s *Server) leaveLocked() {
	if s.absence == nil && s.Base != nil {
		s.absence = &absence{}
	}
}

// isLeftLocked is false for the server in use, because its requests say how it is.
func (s *Servers) isLeftLocked(server *Server) bool {
	return server.absence != nil && (s.balanced || server.at != s.First())
}

// NoteHost says which Host a request has. Checks send the last one, because a server may answer
// for its other virtual hosts while that one fails.
func (s *Server) NoteHost(host string) {
	if last := s.host.Load(); last == nil || *last != host {
		s.host.Store(new(strings.Clone(host)))
	}
}

func (s *Server) isSilentLocked(now time.Time) bool {
	return s.busy > 0 && now.Sub(s.silentSince) >= silence.Noticeable
}

// Check asks each server that is silent or was left, unless it backs off from that one. Calls must not overlap.
func (s *Servers) Check(ctx context.Context, now time.Time) {
	var checks sync.WaitGroup
	defer checks.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, server := range s.list {
		due := s.isLeftLocked(server) && !now.Before(server.absence.next)
		if due || server.isSilentLocked(now) {
			transport, base, host := server.Transport, server.Base, cmp.Or(server.host.Load(), new(""))
			checks.Go(func() { s.noteCheck(server, askHead(ctx, transport, base, *host), now) })
		}
	}
}

func (s *Servers) noteCheck(server *Server, err error, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && server.isSilentLocked(now) {
		server.leaveLocked()
	}
	a := server.absence
	if err == nil || a == nil { // a request may have got an answer meanwhile
		server.absence = nil
		return
	}
	a.err = err
	a.failures++
	if !s.balanced { // otherwise the others bear its load, so it must be back soon
		pause := retry.Backoff{Min: 4 * time.Second, Max: 30 * time.Second}
		a.next = now.Add(pause.After(a.failures))
	}
}

// askHead sends no credentials, so a refusal counts as an answer too.
func askHead(ctx context.Context, transport http.RoundTripper, base *url.URL, host string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	req := &http.Request{Method: http.MethodHead, URL: base, Host: host, Header: http.Header{}, Close: true}
	resp, err := transport.RoundTrip(req.WithContext(WithDials(ctx)))
	if err != nil {
		return err
	}
	resp.Body.Close()
	if isUnavailable(resp.StatusCode) {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	return nil
}

// Dead returns the servers that were left and have failed their last check, in their order.
func (s *Servers) Dead() (dead []DeadServer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, server := range s.list {
		if s.isLeftLocked(server) && server.absence.err != nil {
			dead = append(dead, DeadServer{Address: server.Base.String(), Err: server.absence.err})
		}
	}
	return dead
}
