package link

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/registry"
)

const (
	mostRefused   = 200 // rows that a node passes on
	shortestToken = 8   // a shorter text may be a part of a name by chance
)

var errDistrust = errors.New("the leaf does not trust this parent's certificate; run `edgecache doctor` on the leaf, " +
	"which says whether its parent.ca, the host in its parent.address or the certificate's dates are wrong")

// refusals count what went wrong with leaves, and keep the log short.
type refusals struct {
	total, slow      atomic.Uint64
	rows             roster.Refusals
	lines, strangers *rate.Limiter // strangers must not use up the lines of known leaves
}

// Failures returns how many connections were refused, and how many leaves were
// dropped because they did not keep up.
func (p *Parent) Failures() (refused, slow uint64) {
	return p.refusals.total.Load(), p.refusals.slow.Load()
}

// nameIn returns the name that a leaf gives in its TLS handshake.
func nameIn(protocols []string) string {
	for _, protocol := range protocols {
		if name, ok := strings.CutPrefix(protocol, namedProtocol); ok {
			return name
		}
	}
	return ""
}

// refuse notes that a leaf does not get in. isValid says that its token is.
func (p *Parent) refuse(from netip.Addr, h *hello, isValid bool, err error) {
	p.refusals.total.Add(1)
	reason, remedy, _ := strings.Cut(err.Error(), "; ")
	r := roster.Refusal{ID: rosterID(h.Process.ID), RefusedLeaf: registry.RefusedLeaf{
		Name: plain(h.Name, maxName), Parent: p.setup.Name, Address: from.String(), Reason: plain(reason, maxReason/2),
		Remedy: plain(cmp.Or(remedy, "run `edgecache doctor` on the leaf and on this parent"), maxReason/2),
	}}
	if len(h.Token) >= shortestToken && strings.Contains(h.Name, h.Token[:min(len(h.Token), maxName)]) {
		r.Name = "(its token)"
	}
	r.Known = isValid || p.book.Knows(r.ID, rosterID(h.Process.Former))
	if p.refusals.rows.Note(r) {
		p.logRefusal(r)
	}
}

func (p *Parent) logRefusal(r roster.Refusal) {
	lines := p.refusals.strangers
	if r.Known {
		lines = p.refusals.lines
	}
	if lines.Allow() {
		p.setup.Logger.Warn("leaf refused", "leaf", r.Name, "address", r.Address, "parent", r.Parent, "told", r.Reason+"; "+r.Remedy)
	}
}

func (p *Parent) warn(text string, args ...any) {
	if p.refusals.lines.Allow() {
		p.setup.Logger.Warn(text, args...)
	}
}

// refusedBelow returns the leaves that this node or a parent below it refuses, and that are not connected below it.
func (p *Parent) refusedBelow() []roster.Refusal {
	rows := p.refusals.rows.Rows()
	for _, s := range p.connected() {
		if theirs := s.refused.Load(); theirs != nil {
			rows = slices.Concat(roster.First(mostRefused, rows), *theirs)
		}
	}
	if rows = roster.First(mostRefused, rows); len(rows) == 0 {
		return nil
	}
	return roster.StillOut(rows, p.book.Facts(roster.AboutRefused(rows)))
}
