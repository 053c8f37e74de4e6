package server

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// The safe rules for addresses cost some clients their pages, or their answers in an outage. Only the operator
// can state the facts that lift them, so the status names the settings while they would help.

// addressNotes are what the node has seen of its clients' addresses.
type addressNotes struct {
	unlisted atomic.Pointer[unlistedProxy] // the last one since the configuration was applied
	kept     atomic.Pointer[keptContent]   // likewise
	// hasRules says that the origin has refused an address. It outlasts a reload, since it is a fact of the origin.
	hasRules atomic.Bool
}

// An unlistedProxy has named a client that the node does not believe.
type unlistedProxy struct {
	address  netip.Addr
	isListed bool // it is, but has named the client in another header than X-Forwarded-For
	at       time.Time
}

// keptContent has stayed with the address in some headers.
type keptContent struct {
	headers []string
	at      time.Time
}

// renewNotes is how often a note is replaced, so that other requests allocate nothing.
const renewNotes = time.Hour

func (n *addressNotes) forgetMended() {
	n.unlisted.Store(nil)
	n.kept.Store(nil)
}

// noteUnknownClient takes the sender of a request whose client is unknown.
func (c *conn) noteUnknownClient(sender netip.Addr) {
	last := c.server.addresses.unlisted.Load()
	if last != nil && time.Since(last.at) < renewNotes {
		return
	}
	next := &unlistedProxy{address: sender, isListed: c.guest.FromTrustedProxy() && !c.request.has(headerFor), at: time.Now()}
	if c.server.addresses.unlisted.CompareAndSwap(last, next) {
		c.server.log.Warn(next.advice(c.setup.unknownClient), "mirror", c.server.name, "peer", sender.String())
	}
}

func (p *unlistedProxy) advice(unknown netip.Addr) string {
	if p.isListed {
		return fmt.Sprintf("%s is in http.trusted_proxies, but names its clients without X-Forwarded-For, so they all count as %s; have it set that header", p.address, unknown)
	}
	return fmt.Sprintf("%s names clients, and is not in http.trusted_proxies, so the origin takes them all for %s, an address without rights; "+
		"if it is a proxy that sets X-Forwarded-For itself, add it there (beside --origin, with --trusted-proxy %[1]s), but never for NAT or a TCP balancer", p.address, unknown)
}

// noteAudience takes a response that was fetched for this request, and stored.
func (c *conn) noteAudience(h *head) {
	isKept := h.Status == http.StatusOK && h.Audience == mirror.ForAddress && h.Addressed
	if !isKept || c.guest.ClientIP() == c.setup.unknownClient { // all unknown clients share it
		return
	}
	if last := c.server.addresses.kept.Load(); last != nil && time.Since(last.at) < renewNotes {
		return
	}
	var headers []string
	for _, name := range c.setup.AddressesIn(c.request.fields) {
		if name == "Forwarded" { // forward cannot name it
			name = headerFor
		}
		headers = append(headers, strings.Clone(name))
	}
	slices.Sort(headers)
	c.server.addresses.kept.Store(&keptContent{headers: slices.Compact(headers), at: time.Now()})
}

// noteAddressRules takes the status with which the origin has answered this request. Some origins hide
// content behind a 404 or a redirect, which shows only beside what another address has got.
func (c *conn) noteAddressRules(status int) {
	isForbidden := status == http.StatusForbidden && c.request.fields.NameClient()
	isUnlikeOthers := c.othersStatus != 0 && !mirror.IsFailure(status) && mirror.AnswerWith(status) != mirror.AnswerWith(c.othersStatus)
	if isForbidden || isUnlikeOthers {
		c.server.addresses.hasRules.Store(true)
	}
}

// addressWarnings returns a sentence with the remedy for each note.
func (s *Server) addressWarnings() (list []string) {
	if p := s.addresses.unlisted.Load(); p != nil && time.Since(p.at) < warningShown {
		list = append(list, p.advice(s.setup.Load().unknownClient))
	}
	if k := s.addresses.kept.Load(); k != nil && time.Since(k.at) < warningShown && !s.addresses.hasRules.Load() {
		forward := slices.Concat(s.setup.Load().Forward, k.headers) // the operator's list replaces the profile's
		list = append(list, fmt.Sprintf("responses without a lifetime stay with their client's address, so in an outage a new address gets none of them; "+
			"if the origin has no rules for addresses, set `forward: [\"%s\"]`, which serves each stored package or response to everybody", strings.Join(forward, `", "`)))
	}
	return list
}
