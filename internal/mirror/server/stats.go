package server

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/mirror"
)

// An outcome says how a request was answered.
type outcome uint8

const (
	outcomeHit outcome = iota
	outcomeStale
	outcomeRevalidated // a response was held, and the origin was asked whether it is still true
	outcomeMiss
	outcomePass
	outcomeWrite
	outcomePurge
	outcomeDenied  // by a filter
	outcomeRefused // for its form, its token or a limit
	outcomeError   // the origin has not answered, or the node cannot
)

// These are the reasons to pass that do not lie in the response.
const (
	reasonRule        mirror.Reason = "rule"
	reasonCredentials mirror.Reason = "credentials"
	reasonRequest     mirror.Reason = "request" // its method, or a header that only the origin can answer
	reasonName        mirror.Reason = "name"    // no name can stand for it
	reasonParent      mirror.Reason = "parent"  // the leaf has none
)

// These are the keys of Stats.Requests and Stats.Passed.
var (
	Outcomes = [...]string{"hit", "stale", "revalidated", "miss", "pass", "write", "purge", "denied", "refused", "error"}
	Reasons  = [...]string{"rule", "credentials", "request", "name", "vary", "private", "status", "stream", "size", "foreign", "parent"}
)

type counts struct {
	requests [len(Outcomes)]atomic.Uint64
	passed   [len(Reasons)]atomic.Uint64
	bytes    atomic.Uint64
}

// Stats are totals since New.
type Stats struct {
	Requests    map[string]uint64 // by outcome
	Passed      map[string]uint64 // those with the outcome pass, by reason
	Bytes       uint64            // of the bodies that were sent to clients, with the frames of chunks
	Connections int               // that are open now
	Unkeyed     []string          // headers for which requests have passed, because `vary` lacks them
	Credentials []string          // headers for which requests have passed, because they are named like secrets
	Changing    []string          // headers that are part of names, and have a new value in each request
}

// Stats returns the counts.
func (s *Server) Stats() Stats {
	n := &s.counts
	all := Stats{Requests: map[string]uint64{}, Passed: map[string]uint64{}, Bytes: n.bytes.Load()}
	for i, name := range Outcomes {
		all.Requests[name] = n.requests[i].Load()
	}
	for i, name := range Reasons {
		all.Passed[name] = n.passed[i].Load()
	}
	s.mu.Lock()
	all.Connections = len(s.conns)
	s.mu.Unlock()
	s.headers.report(&all)
	return all
}

func (c *conn) count(o outcome) {
	c.outcome = o
	c.server.counts.requests[o].Add(1)
}

func (c *conn) countSent(bytes int) {
	c.sent += bytes
	c.server.counts.bytes.Add(uint64(bytes))
}

func (c *conn) countPass(why mirror.Reason, response http.Header) {
	if why == mirror.ReasonVary && c.setup.Former { // otherwise `vary` would not help
		c.noteUnkeyed(c.setup.Unkeyed(response))
	}
	c.count(outcomePass)
	c.server.counts.passed[slices.Index(Reasons[:], string(why))].Add(1)
}
