package server

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// These are the reasons to pass that do not lie in the response.
const (
	reasonRule        mirror.Reason = "rule"
	reasonCredentials mirror.Reason = "credentials"
	reasonRequest     mirror.Reason = "request"          // its method, or a header that only the origin can answer
	reasonName        mirror.Reason = traffic.ReasonName // no name can stand for it
	reasonParent      mirror.Reason = "parent"           // the leaf has none
)

// Reasons are the keys of Stats.Passed.
var Reasons = [...]string{"rule", "credentials", "request", "name", "vary", "private", "status", "stream", "size", "foreign", "parent"}

type counts struct {
	passed [len(Reasons)]atomic.Uint64
	bytes  atomic.Uint64
}

// Stats are totals since New.
type Stats struct {
	Requests    map[string]uint64 // by outcome
	Passed      map[string]uint64 // those that the origin has answered past the cache, by reason
	Bytes       uint64            // of the bodies that were sent to clients, with the frames of chunks
	Connections int               // that are open now
	Unkeyed     []string          // headers for which requests have passed, because `vary` lacks them
	Credentials []string          // headers for which requests have passed, because they are named like secrets
	Changing    []string          // headers that are part of names, and have a new value in each request
}

// Stats returns the counts.
func (s *Server) Stats() Stats {
	n := &s.counts
	all := Stats{Requests: s.door.Traffic().Counts(s.name).ByName(), Passed: map[string]uint64{}, Bytes: n.bytes.Load()}
	for i, name := range Reasons {
		all.Passed[name] = n.passed[i].Load()
	}
	s.mu.Lock()
	all.Connections = len(s.conns)
	s.mu.Unlock()
	s.headers.report(&all)
	return all
}

// count counts the present request, before its answer is sent.
func (c *conn) count(o traffic.Outcome) {
	if c.inner != nil && c.inner.asker.trial {
		return
	}
	r := &c.counted
	r.Outcome, r.Source, r.URL = o, cmp.Or(r.Source, c.server.name), true
	r.Name = cmp.Or(c.query.Name, strings.TrimPrefix(c.request.target, "/"))
	if c.guest != nil {
		r.Client = traffic.Client{Address: c.guest.ClientIP(), Token: c.guest.ClientToken(), Way: "mirror"}
	}
	c.server.door.Traffic().Count(r)
}

func (c *conn) countSent(bytes int) {
	c.sent += bytes
	c.server.counts.bytes.Add(uint64(bytes))
}

func (c *conn) countPass(why mirror.Reason, resp *http.Response) {
	if why == mirror.ReasonVary && c.setup.Former { // otherwise `vary` would not help
		c.noteUnkeyed(c.setup.Unkeyed(resp.Header))
	}
	c.counted.Reason = string(why)
	c.counted.Unmet = c.counted.Unmet || resp.StatusCode == http.StatusPreconditionFailed
	c.count(traffic.OfRelayed(resp.StatusCode, false))
	c.server.counts.passed[slices.Index(Reasons[:], string(why))].Add(1)
}
