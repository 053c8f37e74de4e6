package outbound

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// MostReached is how many balanced servers one read may reach, so that a request which fails
// everywhere does not go to hundreds. Those that take no connection count only if they were left before.
const MostReached = 3

// A Candidate is a server that may get a request. Its weight is above 0.
type Candidate struct {
	*Server
	Weight float64
}

// A Choice returns the candidates for a request among the servers that usable accepts.
// Without any, it may return why.
type Choice func(usable func(*Server) bool) ([]Candidate, error)

// Balance returns the route of a request through a balanced list. It asks choose before each
// attempt, and offers that the servers which were left only if no other will do.
func (s *Servers) Balance(choose Choice) Route {
	return Route{servers: s, order: &balancedOrder{servers: s, choose: choose}}
}

type balancedOrder struct {
	servers    *Servers
	choose     Choice
	asked      []*Server
	reached    int  // counts those among asked that may have got the request
	lastResort bool // it has come to the servers that were left
}

func (o *balancedOrder) next() (*Server, error) {
	if o.reached == MostReached {
		return nil, errNoServer
	}
	isNew := func(server *Server) bool { return !slices.Contains(o.asked, server) }
	candidates, err := o.choose(func(server *Server) bool { return isNew(server) && !o.servers.isLeft(server) })
	if len(candidates) == 0 {
		o.lastResort = true
		candidates, err = o.choose(isNew)
	}
	if len(candidates) == 0 {
		return nil, cmp.Or(err, errNoServer)
	}
	server := o.servers.pick(candidates)
	o.asked = append(o.asked, server)
	o.reached++
	return server, nil
}

func (o *balancedOrder) ended(server *Server, err error) {
	o.servers.mu.Lock()
	defer o.servers.mu.Unlock()
	server.busy--
	switch {
	case err == nil:
		server.silentSince = time.Now()
	case OutcomeOf(nil, err) == NotSent && !o.lastResort:
		o.reached--
	}
}

func (o *balancedOrder) leave(server *Server) {
	o.servers.mu.Lock()
	defer o.servers.mu.Unlock()
	server.leaveLocked()
}

// use leaves the servers that were asked before this one. Only now is it clear that their
// status or their silence did not lie in the request.
func (o *balancedOrder) use(server *Server) {
	o.servers.mu.Lock()
	defer o.servers.mu.Unlock()
	for _, earlier := range o.asked[:slices.Index(o.asked, server)] {
		earlier.leaveLocked()
	}
	server.absence = nil
}

func (s *Servers) isLeft(server *Server) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isLeftLocked(server)
}

// pick chooses by smooth weighted round robin: each candidate earns its share of one credit, and the
// richest pays a whole one. Each request that a server has under way beyond its share of all cuts
// what it earns to a quarter. So equally fast servers get requests by their weights, and a slow one
// gets few.
func (s *Servers) pick(candidates []Candidate) *Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	var weights, busy, earned float64
	for _, c := range candidates {
		weights, busy = weights+c.Weight, busy+float64(c.busy)
	}
	earns := func(c Candidate) float64 {
		excess := max(float64(c.busy)-busy*c.Weight/weights, 0)
		return c.Weight * math.Exp2(-2*excess)
	}
	for _, c := range candidates {
		earned += earns(c)
	}
	richest := candidates[0].Server
	for _, c := range candidates {
		if c.credit += earns(c) / earned; c.credit > richest.credit {
			richest = c.Server
		}
	}
	if richest.busy == 0 {
		richest.silentSince = time.Now()
	}
	richest.credit--
	richest.busy++
	richest.requests++
	return richest
}

// A ServerLoad is the state of a balanced server.
type ServerLoad struct {
	Address  string
	Busy     int    // the requests that wait for the head of a response
	Requests uint64 // since it has joined the list
	Left     bool
	Err      error // of the last check of a server that was left; nil: there was none
}

// Loads returns the state of each server, or nil unless they are balanced.
func (s *Servers) Loads() (loads []ServerLoad) {
	if !s.balanced {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, server := range s.list {
		load := ServerLoad{Address: server.Base.String(), Busy: server.busy, Requests: server.requests}
		if server.absence != nil {
			load.Left, load.Err = true, server.absence.err
		}
		loads = append(loads, load)
	}
	return loads
}
