package outbound

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
)

// Servers remembers which of a source's equal servers work. Requests stay with one server until that
// fails, or are balanced over all. Most users have the addresses, and name them by position.
// It is safe for concurrent use, so lookups, watches and a proxy can share it.
type Servers struct {
	count    int // 0 if balanced
	first    atomic.Int32
	balanced bool
	made     time.Time // the meters count from then

	mu   sync.Mutex // protects list, and the state of each server that is or was in it
	list []*Server
}

// A Server is one of [Servers].
type Server struct {
	Base      *url.URL // without credentials; nil: the server is never checked
	Transport http.RoundTripper

	at      int
	absence *absence               // nil: requests have not left it
	host    atomic.Pointer[string] // see [Server.NoteHost]
	silence silence.Meter          // of the reads of [Route.Prompt]

	// Only balanced servers have these.
	busy        int       // the requests that wait for the head of a response
	silentSince time.Time // since when some have waited, and none was answered
	credit      float64   // see [Servers.pick]
	requests    uint64
}

// NewServers returns a list of count servers, at least one, whose requests stay with the one that answers.
func NewServers(count int) *Servers {
	s := &Servers{count: count, made: time.Now()}
	for at := range count {
		s.list = append(s.list, &Server{at: at})
	}
	return s
}

// NewBalancedServers returns an empty list for [Servers.Set] and [Servers.Balance].
func NewBalancedServers() *Servers { return &Servers{balanced: true, made: time.Now()} }

// Balanced reports whether the list is from [NewBalancedServers].
func (s *Servers) Balanced() bool { return s.balanced }

// Set replaces the servers, and returns the one for each URL. A server that stays keeps its transport
// and its state. Only a balanced list may change its length, or change at all once it is in use.
func (s *Servers) Set(bases []*url.URL, open func(base *url.URL) http.RoundTripper) (servers []*Server) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, now := map[url.URL]*Server{}, map[url.URL]*Server{}
	for _, server := range s.list {
		if server.Base != nil {
			before[*server.Base] = server
		}
	}
	s.list = nil
	for at, base := range bases {
		if now[*base] == nil {
			if now[*base] = before[*base]; now[*base] == nil {
				now[*base] = &Server{Base: base, Transport: open(base), at: at}
			}
			delete(before, *base)
			s.list = append(s.list, now[*base])
		}
		servers = append(servers, now[*base])
	}
	for _, gone := range before {
		gone.closeIdleConnections()
	}
	return servers
}

// CloseIdleConnections closes those of the transports that [Servers.Set] has opened.
func (s *Servers) CloseIdleConnections() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, server := range s.list {
		server.closeIdleConnections()
	}
}

func (s *Server) closeIdleConnections() {
	(&http.Client{Transport: s.Transport}).CloseIdleConnections()
}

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

func (send Send) toServer(ctx context.Context, to *Server) (*Reply, error) {
	return Replied(send(ctx, to.at))
}

// Write is [Route.Write] for the servers in their order.
func (s *Servers) Write(ctx context.Context, send Send) (*http.Response, error) {
	return Responded(s.InOrder().Write(ctx, send.toServer))
}

// Read is [Route.Read] for the servers in their order.
func (s *Servers) Read(ctx context.Context, hold, patience time.Duration, send Send) (*http.Response, error) {
	if s.count == 1 {
		return send(ctx, 0)
	}
	return Responded(s.InOrder().Read(ctx, hold, patience, send.toServer))
}

// InOrder returns the route of a request that begins with the server in use, and goes on down the list.
func (s *Servers) InOrder() Route {
	return Route{servers: s, order: &listOrder{servers: s, first: s.First()}}
}

type listOrder struct {
	servers      *Servers
	first, asked int
}

func (o *listOrder) next() (*Server, error) {
	if o.asked == o.servers.count {
		return nil, errNoServer
	}
	o.asked++
	return o.servers.list[(o.first+o.asked-1)%o.servers.count], nil
}

func (*listOrder) ended(*Server, error) {}

func (o *listOrder) leave(server *Server) { o.servers.Leave(server.at) }

func (o *listOrder) use(server *Server) {
	if server.at != o.first {
		o.servers.Use(server.at)
	}
}
