package mcp

import (
	"os"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// A login may see fewer servers than the one before it, and no list of changes says so. The
// identity covers what the options say. For the files that they name, each scan notes its login.

// login returns a digest of the files that say who the node is, or "" if there are none.
func (s *Source) login() string {
	if s.o.TokenFile == "" && s.o.TLS.Cert == "" {
		return ""
	}
	certificate, _ := os.ReadFile(s.o.TLS.Cert) // there may be none, and a request reports one that is missing
	return outbound.Identity(s.token.Get(), certificate)
}

// isOfFormerLogin reports whether another login than the present one has made the last scan.
func (s *Source) isOfFormerLogin() bool {
	login := s.login()
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return s.state.complete && s.state.login != login
}

// followLogin makes a scan due after a change of the login. One that fails keeps its pause.
func (s *Source) followLogin() {
	if !s.isOfFormerLogin() {
		return
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if scan := &s.state.tasks[taskScan]; scan.fails == 0 {
		scan.at = time.Now()
	}
}

// isForbidden reports whether the registry has refused a request to the login. err may be nil.
func isForbidden(err error) bool { return err != nil && fault.CauseOf(err) == fault.Credential }

// drop removes a server from the copy and from the journal.
func (s *Source) drop(name string) error {
	return s.take(note{Kind: kindServer, Name: name}, &answer{body: []byte(`{"servers":[]}`)}, proof{})
}
