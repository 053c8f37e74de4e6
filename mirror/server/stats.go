package server

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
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

	StrangerBanned bool // the origin limits the stranger, and not the visitors
}

// Stats returns the counts.
func (s *Server) Stats() Stats {
	n := &s.counts
	all := Stats{Requests: s.control.Traffic().Counts(s.name).ByName(), Passed: map[string]uint64{}, Bytes: n.bytes.Load()}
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

// A meter counts a request, before its answer is sent. It describes the request only if the forecast's sample takes
// that. A meter lives on the stack, so it must not escape.
type meter struct {
	*transaction
	server *Server
	guest  access.Guest // nil: the connection is turned away
	links  *relinking
	chain  *chain
	visit  siteVisit
}

// A siteVisit tells what an outage would do for a read of a web site.
type siteVisit interface {
	describeStrangersCopy(d *traffic.Details)
}

func (c *conn) meter() *meter {
	return &meter{&c.transaction, c.server, c.guest, &c.relinking, &c.chain, c}
}

// count counts a request that gets no answer of the cache or the origin.
func (c *conn) count(o traffic.Outcome) {
	if c.meter().count(o, nil, noneUnkeyed, func() {}); c.inner == nil {
		c.chain.inputs = nil // an idle connection must keep no bodies in memory
	}
}

func noneUnkeyed() []string { return nil }

// count calls sampled if the sample takes the request of a client, even a hit, and then describe, unless that is nil or
// the request is a plain hit. unkeyed returns [mirror.Head.Unkeyed] of the response.
func (m *meter) count(o traffic.Outcome, describe func(*traffic.Details), unkeyed func() []string, sampled func()) {
	if m.inner != nil && m.inner.asker.trial {
		return
	}
	r := &m.counted
	r.Outcome, r.Source, r.URL = o, cmp.Or(r.Source, m.server.name), true
	r.Name = cmp.Or(m.query.Name, strings.TrimPrefix(m.request.target, "/"))
	if m.inner != nil {
		r.Headers = m.sampledHeaders(unkeyed())
		m.countFetch(describe)
		return
	}
	if m.guest != nil {
		sender, _ := m.guest.Sender()
		r.Client = traffic.Client{Address: sender, Token: m.guest.ClientToken(), Way: "mirror"}
	}
	r.Warms = strings.Contains(m.request.get("Cache-Control"), headers.Warming)
	m.server.control.Traffic().CountDescribed(r, func() {
		r.Headers, r.Page = m.sampledHeaders(unkeyed()), m.viewsPage()
		sampled()
		m.setDetails(describe)
	})
}

// countFetch counts the fetch of a handler, and keeps it in its input.
func (m *meter) countFetch(describe func(*traffic.Details)) {
	m.server.counts.fetches.Add(m.counted.Outcome)
	m.setDetails(describe)
	in := &m.inner.input
	if in.counted = m.counted; in.record != nil && in.record.Key.Name == m.counted.Name {
		in.counted.Name = in.record.Key.Name
	} else {
		in.counted.Name = strings.Clone(m.counted.Name)
	}
}

// setDetails allocates nothing for a hit without a handler.
func (m *meter) setDetails(describe func(*traffic.Details)) {
	r := &m.counted
	hasSpare := r.Outcome != traffic.Hit && m.mayFallBackOnStranger()
	isHit := r.Outcome == traffic.Hit || r.Outcome == traffic.Stale && !hasSpare
	if isHit && len(m.chain.inputs)+len(m.chain.guardFetches) == 0 {
		return
	}
	r.Details = &traffic.Details{Post: m.request.method == http.MethodPost}
	if r.Details.Private = m.setup != nil && m.setup.First(mirror.RoleCredential, m.request.fields) != ""; describe != nil {
		describe(r.Details)
	}
	if hasSpare {
		m.visit.describeStrangersCopy(r.Details)
	}
	r.Details.Fetches = m.chain.detailedFetches()
}

// countStored counts an answer from a record.
func (c *conn) countStored(h *head, a *registry.Answer) {
	c.counted.Reason = "" // a pass may have failed before
	m := c.meter()
	describe := func(d *traffic.Details) { m.describeStored(d, h, a.Record) }
	m.count(outcomeOf(a), describe, func() []string { return h.Unkeyed }, func() { m.noteStoredDetour(h, a.Record) })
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
	c.counted.Reason = string(why)
	c.counted.Unmet = c.counted.Unmet || resp.StatusCode == http.StatusPreconditionFailed
	m := c.meter()
	m.count(traffic.OfRelayed(resp.StatusCode, false), func(d *traffic.Details) { m.describePassed(d, resp.Response()) }, unkeyed, func() {})
	m.countReason()
}

func (m *meter) countWrite(resp *http.Response) {
	m.count(traffic.OfRelayed(resp.StatusCode, true), func(d *traffic.Details) { m.describePassed(d, resp) }, noneUnkeyed, func() {})
}

// countReason counts why the request of a client has passed.
func (m *meter) countReason() {
	if at := slices.Index(Reasons[:], m.counted.Reason); at >= 0 && m.inner == nil {
		m.server.counts.passed[at].Add(1)
	}
}
