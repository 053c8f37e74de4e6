package nacostest

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// WriterToken is what Options.Writer gets at a login.
const WriterToken = "token-of-the-writer"

// registerLocked gives a service one instance, which ends with the connection.
func (s *Server) registerLocked(cn *conn, p *rpc.Payload, r *request) map[string]any {
	if s.options.Writer != "" && p.Headers["accessToken"] != WriterToken {
		return refuse(403, "authorization failed!")
	}
	name := Service{r.GroupName, r.ServiceName}
	_, old := s.services[name]
	s.services[name], cn.registered = []Host{r.Instance}, append(cn.registered, name)
	s.pushLocked(name, !old)
	return map[string]any{"resultCode": 200}
}

// releaseLocked removes the instances of a connection, which may be nil.
func (s *Server) releaseLocked(cn *conn) {
	if cn == nil {
		return
	}
	for _, name := range cn.registered {
		s.services[name] = nil
		s.pushLocked(name, false)
	}
}

// Hosts returns the instances of a service.
func (s *Server) Hosts(name Service) []Host {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.services[name])
}

func (s *Server) hear(p *rpc.Payload) {
	if s.options.Writer != "" {
		s.note(fmt.Sprintf("%s from %s %v %s", p.Kind, p.ClientIP, p.Headers, p.Body))
	}
}

func (s *Server) hearHTTP(r *http.Request) {
	if s.options.Writer != "" {
		_ = r.ParseForm() // what cannot be read is left out
		s.note(fmt.Sprintf("%s %s %v %s", r.Method, r.URL, r.Header, r.PostForm.Encode()))
	}
}

func (s *Server) note(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard = append(s.heard, text)
}

// Heard returns a line for each message that a server with a Writer has got.
func (s *Server) Heard() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.heard)
}
