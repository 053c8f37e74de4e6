// Package mcptest has MCP registries for tests: a small one in memory, which can
// misbehave, and the real one.
package mcptest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A Fault stands between requests and the registry. It may delay a request,
// answer it itself, or change the answer of next.
type Fault func(w http.ResponseWriter, r *http.Request, next http.Handler)

// A Server is a registry in memory. It answers the reads of the official API,
// under /v0.1 and /v0. All methods are safe for concurrent use, except Start and
// Stop with each other.
type Server struct {
	// Plain makes the registry one that does not say when an entry changed, and
	// so cannot list changes. Set it before Start.
	Plain bool

	addr    string
	server  *http.Server
	serving sync.WaitGroup

	mu      sync.Mutex // protects the fields below
	entries []*Entry   // by name and version
	fault   Fault
	calls   []string // path and query of each request
}

// An Entry is one version of a server.
type Entry struct {
	Name, Version string
	Status        string
	Server        map[string]any // further fields of the server
	Published     time.Time
	Updated       time.Time
	Latest        bool
}

// Start binds a port and serves. After Stop, the server can be started again,
// with the same port and entries.
func (s *Server) Start() error {
	if s.server != nil {
		return errors.New("mcptest: already started")
	}
	if s.addr == "" {
		ports, err := testkit.FreePorts(1)
		if err != nil {
			return err
		}
		s.addr = "127.0.0.1:" + ports[0]
	}
	l, err := net.Listen("tcp", s.addr)
	if err != nil {
		return err
	}
	s.server = &http.Server{Handler: s}
	s.serving.Go(func() { _ = s.server.Serve(l) }) // ends with Stop
	return nil
}

// Stop cuts all connections, as if the process were killed.
func (s *Server) Stop() {
	if s.server != nil {
		_ = s.server.Close()
		s.serving.Wait()
		s.server = nil
	}
}

// URL returns the base URL.
func (s *Server) URL() string { return "http://" + s.addr }

// SetFault makes f stand before the registry; nil: nothing does.
func (s *Server) SetFault(f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
}

// Calls returns the paths and queries of all requests so far.
func (s *Server) Calls() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

// Put adds a version, or changes it. As in the official registry, a new version
// becomes the latest one, and the old one's time of change stays as it was.
func (s *Server) Put(e Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.Updated = time.Now()
	e.Status = cmp.Or(e.Status, "active")
	i, found := slices.BinarySearchFunc(s.entries, &e, func(a, b *Entry) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
	if found {
		e.Published, e.Latest = s.entries[i].Published, s.entries[i].Latest
		s.entries[i] = &e
		return
	}
	for at := i; at > 0 && s.entries[at-1].Name == e.Name; at-- {
		s.entries[at-1].Latest = false
	}
	for at := i; at < len(s.entries) && s.entries[at].Name == e.Name; at++ {
		s.entries[at].Latest = false
	}
	e.Published, e.Latest = e.Updated, true
	s.entries = slices.Insert(s.entries, i, &e)
}

// Remove deletes a server without a trace, which the official registry does not.
func (s *Server) Remove(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = slices.DeleteFunc(s.entries, func(e *Entry) bool { return e.Name == name })
}

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.calls = append(s.calls, r.URL.RequestURI())
	fault := s.fault
	s.mu.Unlock()
	if fault != nil {
		fault(w, r, http.HandlerFunc(s.answer))
		return
	}
	s.answer(w, r)
}

func (s *Server) answer(w http.ResponseWriter, r *http.Request) {
	path := r.URL.EscapedPath()
	_, rest, ok := strings.Cut(path, "/servers")
	q := r.URL.Query()
	all := q.Get("include_deleted") == "true"
	wanted := func(e *Entry) bool { return all || e.Status != "deleted" }
	limit := 30
	if n, err := strconv.Atoi(q.Get("limit")); err == nil {
		limit = n
	}
	name, one := "", false
	if rest != "" {
		escaped, _ := strings.CutSuffix(strings.TrimPrefix(rest, "/"), "/versions")
		name, _ = url.PathUnescape(escaped)
		one, limit = true, 1<<30
	}
	if since, err := time.Parse(time.RFC3339, q.Get("updated_since")); err == nil && !s.Plain {
		wanted = func(e *Entry) bool { return e.Updated.After(since) }
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	page, next := []json.RawMessage{}, ""
	for i, e := range s.entries {
		if one && e.Name != name || !wanted(e) || e.Name+":"+e.Version <= q.Get("cursor") {
			continue
		}
		if page = append(page, s.element(e)); len(page) == limit && i+1 < len(s.entries) {
			next = e.Name + ":" + e.Version
			break
		}
	}
	if !ok || one && len(page) == 0 {
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"title":"Not Found","status":404,"detail":"Server not found"}`)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	metadata := map[string]any{"count": len(page)}
	if next != "" {
		metadata["nextCursor"] = next
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"servers": page, "metadata": metadata}) // the client may be gone
}

func (s *Server) element(e *Entry) json.RawMessage {
	server := map[string]any{"name": e.Name, "version": e.Version, "description": "a test"}
	for k, v := range e.Server {
		server[k] = v
	}
	official := map[string]any{"status": e.Status, "publishedAt": e.Published, "isLatest": e.Latest}
	if !s.Plain {
		official["updatedAt"] = e.Updated
	}
	raw, err := json.Marshal(map[string]any{"server": server, "_meta": map[string]any{"io.modelcontextprotocol.registry/official": official}})
	if err != nil {
		panic(err) // maps of texts always marshal
	}
	return raw
}
