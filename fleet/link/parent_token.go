package link

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/registry"
)

// Rotations tell a parent which tokens are being replaced.
type Rotations interface {
	// Accepts reports whether a token is one of the node's.
	Accepts(token string) bool
	// Successor reports whether a token is being replaced, and returns with what, if that is known.
	Successor(token string) (successor string, old bool)
}

// tokenTaken is the answer of a leaf that was offered a successor.
type tokenTaken struct {
	SHA256  string `json:"sha256"`
	Forgets bool   `json:"forgets,omitempty"` // at its next start
}

// A credential is the token on which a session rests. A successor takes its place while the
// connection goes on, so that a rotation costs no lookup and no lease.
type credential struct {
	mu      sync.Mutex // protects the fields below
	token   string
	forgets bool   // the leaf has the token only in its memory
	offered string // the successor that the leaf was sent
	unwatch func() // nil: the session has no stream, or has ended
}

// choose returns the newest of a leaf's tokens that the node accepts.
func (c *credential) choose(h *hello, r Rotations) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token = h.Token
	if r != nil {
		if i := slices.IndexFunc(h.Successors[:min(len(h.Successors), mostSuccessors)], r.Accepts); i >= 0 {
			c.token, c.forgets = h.Successors[i], h.Forgets
		}
	}
	return c.token
}

// guard ends a session's connection with the rights of its token, until stop is called.
func (p *Parent) guard(s *session) (stop func()) {
	c := &s.credential
	c.mu.Lock()
	defer c.mu.Unlock()
	unwatch := p.endWith(s, s.pass)
	c.unwatch = func() { unwatch() }
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.unwatch()
		c.unwatch = nil
	}
}

func (p *Parent) endWith(s *session, pass *access.Pass) (stop func() bool) {
	return context.AfterFunc(pass.Allowed, func() {
		if p.setup.Draining() { // the end of the data port ends all passes
			s.conn.Close(errors.New("it stops"))
		}
		s.conn.Close(errRights)
	})
}

// OfferSuccessors sends each leaf whose token is being replaced the new one.
func (p *Parent) OfferSuccessors() {
	for _, s := range p.connected() {
		p.offerSuccessor(s)
	}
}

func (p *Parent) offerSuccessor(s *session) {
	if p.setup.Rotations == nil {
		return
	}
	c := &s.credential
	c.mu.Lock()
	defer c.mu.Unlock()
	if next, _ := p.setup.Rotations.Successor(c.token); next != "" && next != c.offered {
		c.offered = next
		s.conn.Send(append([]byte{kindToken}, next...))
	}
}

// switchToken lets a session rest on the successor that its leaf has taken.
func (p *Parent) switchToken(s *session, text []byte) {
	var taken tokenTaken
	c := &s.credential
	c.mu.Lock()
	defer c.mu.Unlock()
	if json.Unmarshal(text, &taken) != nil || c.offered == "" || taken.SHA256 != hashOf(c.offered) {
		return
	}
	from, _ := netip.ParseAddrPort(s.peer.Address)
	pass, err := p.setup.Admit(from.Addr().Unmap(), c.offered)
	if err != nil {
		return
	}
	if !reflect.DeepEqual(rightsOf(pass), rightsOf(s.pass)) { // a reload has come between, and ends the connection
		pass.Release()
		return
	}
	c.unwatch()
	unwatch := p.endWith(s, pass)
	c.unwatch = func() { unwatch(); pass.Release() }
	c.token, c.forgets, c.offered = c.offered, taken.Forgets, ""
}

func rightsOf(pass *access.Pass) savedRights {
	return savedRights{Token: pass.Token, Invalidate: pass.Invalidate, Write: pass.Write, Registries: pass.Registries, Reads: []string{pass.Reads.String()}}
}

// LeavesWith returns the connected leaves whose token has this name.
func (p *Parent) LeavesWith(token string) (list []registry.TokenLeaf) {
	for _, s := range p.connected() {
		if s.pass.Token == token && s.conn.ctx.Err() == nil {
			list = append(list, registry.TokenLeaf{Name: s.peer.Name, Parent: p.setup.Name, Address: s.peer.Address, Needs: p.whyOldToken(s)})
		}
	}
	return list
}

// whyOldToken says why a leaf depends on a token that is being replaced, if it does.
func (p *Parent) whyOldToken(s *session) string {
	c := &s.credential
	c.mu.Lock()
	defer c.mu.Unlock()
	switch _, old := p.setup.Rotations.Successor(c.token); {
	case old:
		return "it has not confirmed the new token yet"
	case c.forgets:
		return "it has no disk to keep the new token; write that into its token_file, and reload it"
	}
	return ""
}
