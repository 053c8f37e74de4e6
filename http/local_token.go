package http

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/internal/netio/localtoken"
)

// A localToken is the operator's way into an admin port that has no tokens while the data port demands
// one. That port answers lookups too, so it must not be open. It is also the way into a port none of whose
// tokens may give commands, as when Prometheus has the only one. The token lasts as long as the process.
type localToken struct {
	inForce atomic.Bool
	path    atomic.Pointer[string] // nil: it is in no file

	// Server.mu protects the fields below.
	secret string
	remove func()
	hadOwn bool // the admin port has had tokens of its own, and so stays closed without them
}

// adminTokens returns the tokens of the admin port, and what it does without any. The data port must have its new ones.
func (s *Server) adminTokens(o Options, a AdminOptions) (tokens []Token, without string) {
	l := &s.local
	l.hadOwn = a.Guarded() || l.hadOwn && a.WithoutTokens == ""
	waived := a.WithoutTokens == PortOpen || s.admins.Insecure || s.deps.SaveToken == nil
	commands := func(t Token) bool { return slices.Contains(t.Scopes, auth.ScopeAdmin) }
	onlyReaders := len(a.Tokens) > 0 && a.Issued == nil && !slices.ContainsFunc(a.Tokens, commands)
	l.inForce.Store(onlyReaders && s.deps.SaveToken != nil || !l.hadOwn && !waived && s.data.tokens.Guarded())
	switch {
	case !l.inForce.Load() && l.hadOwn:
		return a.Tokens, a.WithoutTokens
	case !l.inForce.Load():
		return nil, PortOpen
	case l.secret == "":
		l.secret = rand.Text()
	}
	own := Token{Name: "local", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(l.secret))), Scopes: []string{auth.ScopeAdmin}}
	if onlyReaders {
		return append(slices.Clone(a.Tokens), own), PortClosed
	}
	return append(slices.Clone(o.Tokens), own), PortClosed
}

// saveLocalToken writes the token's file if that is due. Its name has the port, which is known only once the server is open.
func (s *Server) saveLocalToken() {
	l := &s.local
	if !s.opened || s.closed || !l.inForce.Load() || l.path.Load() != nil {
		return
	}
	_, port, _ := net.SplitHostPort(s.admin.addr())
	path, remove, err := s.deps.SaveToken(localtoken.FileName(port), l.secret)
	if l.remove = remove; err != nil {
		s.deps.Logger.Warn("commands need one of http.tokens, because the node cannot write its own token for the admin port", "err", err)
		return
	}
	l.path.Store(&path)
}

// localTokenFile returns the path of the token's file if that token opens the port, or "".
func (p *port) localTokenFile() string {
	if l := &p.server.local; p == p.server.admin && l.inForce.Load() {
		if path := l.path.Load(); path != nil {
			return *path
		}
	}
	return ""
}
