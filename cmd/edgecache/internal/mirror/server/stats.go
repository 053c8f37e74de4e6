package server

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// These are the reasons to pass that do not lie in the response.
const (
	reasonRule        mirror.Reason = "rule"
	reasonCredentials mirror.Reason = "credentials"
	reasonRequest                   = mirror.ReasonRequest // its method, or a header that only the origin can answer
	reasonName        mirror.Reason = traffic.ReasonName   // no name can stand for it
	reasonParent      mirror.Reason = "parent"             // the leaf has none
	reasonFilter      mirror.Reason = "filter"             // it chooses other instances for this client than for the copy
)

// Reasons are the keys of Stats.Passed.
var Reasons = [...]string{"rule", "credentials", "request", "name", "vary", "private", "status", "stream", "size", "foreign", "parent", "filter", "doubt"}

type counts struct {
	passed  [len(Reasons)]atomic.Uint64
	fetches traffic.Counter
	bytes   atomic.Uint64
	detours loggedHosts
	scans   scans
}

// Stats are totals since New.
type Stats struct {
	Requests    map[string]uint64 // of clients, by outcome
	Fetches     map[string]uint64 // of handlers, by outcome; nil: there were none
	Passed      map[string]uint64 // those that the origin has answered past the cache, by reason
	Bytes       uint64            // of the bodies that were sent to clients, with the frames of chunks
	Connections int               // that are open now
	Unkeyed     []string          // headers for which requests have passed, because `vary` lacks them
	Credentials []string          // headers for which requests have passed, because they are named like secrets
	Changing    []string          // headers that are part of names, and have a new value in each request

	StrangerBanned bool // the origin refuses or limits the stranger, and not the visitors
}

// Stats returns the counts.
func (s *Server) Stats() Stats {
	n := &s.counts
	all := Stats{Requests: s.door.Traffic().Counts(s.name).ByName(), Passed: map[string]uint64{}, Bytes: n.bytes.Load()}
	if fetches := n.fetches.Counts(); fetches != (traffic.Counts{}) {
		all.Fetches = fetches.ByName()
	}
	for i, name := range Reasons {
		all.Passed[name] = n.passed[i].Load()
	}
	all.Connections = s.conns.size()
	s.headers.report(&all)
	all.StrangerBanned = s.setup.Load().hasStranger && s.stranger.Banned()
	return all
}

// count counts the present request, before its answer is sent.
func (c *conn) count(o traffic.Outcome) { c.countDescribed(o, nil) }

// countDescribed is count for a request of which describe, if it is not nil, can tell the forecast more.
func (c *conn) countDescribed(o traffic.Outcome, describe func(*traffic.Details)) {
	c.countSampled(o, describe, func() []string { return nil }, func() {})
}

// countSampled is countDescribed, and first calls sampled if the sample takes the request of a client, even a hit.
// unkeyed returns [mirror.Head.Unkeyed] of the response.
func (c *conn) countSampled(o traffic.Outcome, describe func(*traffic.Details), unkeyed func() []string, sampled func()) {
	if c.inner != nil && c.inner.asker.trial {
		return
	}
	r := &c.counted
	r.Outcome, r.Source, r.URL = o, cmp.Or(r.Source, c.server.name), true
	r.Name = cmp.Or(c.query.Name, strings.TrimPrefix(c.request.target, "/"))
	if c.inner != nil {
		r.Headers = c.sampledHeaders(unkeyed())
		c.countFetch(describe)
		return
	}
	if c.guest != nil {
		r.Client = traffic.Client{Address: c.guest.ClientIP(), Token: c.guest.ClientToken(), Way: "mirror"}
	}
	r.Warms = strings.Contains(c.request.get("Cache-Control"), headers.Warming)
	c.server.door.Traffic().CountDescribed(r, func() {
		r.Headers, r.Page = c.sampledHeaders(unkeyed()), c.viewsPage()
		sampled()
		c.setDetails(describe)
	})
	c.inputs = nil // an idle connection must keep no bodies in memory
}

// setDetails allocates nothing for a hit without a handler.
func (c *conn) setDetails(describe func(*traffic.Details)) {
	r := &c.counted
	hasSpare := r.Outcome != traffic.Hit && c.mayFallBackOnStranger()
	isHit := r.Outcome == traffic.Hit || r.Outcome == traffic.Stale && !hasSpare
	if isHit && len(c.inputs)+len(c.guardFetches) == 0 {
		return
	}
	r.Details = &traffic.Details{Post: c.request.method == http.MethodPost}
	if r.Details.Private = c.setup != nil && c.setup.First(mirror.RoleCredential, c.request.fields) != ""; describe != nil {
		describe(r.Details)
	}
	if hasSpare {
		c.describeStrangersCopy(r.Details)
	}
	r.Details.Fetches = c.detailedFetches()
}

// countStored counts an answer from a record.
func (c *conn) countStored(h *head, a *registry.Answer) {
	c.counted.Reason = "" // a pass may have failed before
	if !a.Hit && !a.Stale {
		c.noteLogin(h.Status, func() string {
			challenge, _ := a.Record.Metadata.Get("Www-Authenticate")
			return challenge
		})
	}
	describe := func(d *traffic.Details) { c.describeStored(d, h, a.Record) }
	c.countSampled(outcomeOf(a), describe, func() []string { return h.Unkeyed }, func() { c.noteStoredDetour(h, a.Record) })
}

func (c *conn) countSent(bytes int) {
	c.sent += bytes
	c.server.counts.bytes.Add(uint64(bytes))
}

func (c *conn) countPass(why mirror.Reason, resp *outbound.Reply) {
	unkeyed := func() []string { return c.setup.Unkeyed(resp.Response().Header) }
	if why == mirror.ReasonVary && c.setup.Former { // otherwise `vary` would not help
		c.noteUnkeyed(unkeyed())
	}
	c.noteLogin(resp.StatusCode, func() string { return resp.Response().Header.Get("Www-Authenticate") })
	c.counted.Reason = string(why)
	c.counted.Unmet = c.counted.Unmet || resp.StatusCode == http.StatusPreconditionFailed
	describe := func(d *traffic.Details) { c.describePassed(d, resp.Response()) }
	c.countSampled(traffic.OfRelayed(resp.StatusCode, false), describe, unkeyed, func() {})
	c.countReason()
}

func (c *conn) countWrite(resp *http.Response) {
	c.countDescribed(traffic.OfRelayed(resp.StatusCode, true), func(d *traffic.Details) { c.describePassed(d, resp) })
}

// countReason counts why the request of a client has passed.
func (c *conn) countReason() {
	if at := slices.Index(Reasons[:], c.counted.Reason); at >= 0 && c.inner == nil {
		c.server.counts.passed[at].Add(1)
	}
}
