package mcp_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// TestConformance uses a registry that deletes without a trace, as the suite
// demands. The official one does not, and has tests of its own.
func TestConformance(t *testing.T) {
	registrytest.Run(t, registrytest.Harness{Open: openConforming, OwnIDs: true, Documents: true, Alive: 20 * time.Millisecond})
}

// remotes returns a server that runs at the addresses of the instances.
func remotes(name string, instances []registry.Instance) mcptest.Entry {
	list := []any{}
	for _, in := range instances {
		e := in.Main()
		list = append(list, map[string]any{"type": "sse", "url": fmt.Sprintf("http://%s:%d/sse", e.Address, e.Port)})
	}
	return mcptest.Entry{Name: name, Version: "1.0.0", Server: map[string]any{"remotes": list}}
}

func openConforming(t testing.TB) registrytest.Upstream {
	s := &mcptest.Server{Plain: true}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	source, err := mcp.New(mcp.Options{Name: "reg", Address: registry.Strings{s.URL()}, Interval: 5 * time.Millisecond, Directory: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	put := func(name string, instances ...registry.Instance) { s.Put(remotes(name, instances)) }
	var requested testkit.Moment
	note := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		requested.Note()
		next.ServeHTTP(w, r)
	}
	s.SetFault(note)
	stopped := false
	return registrytest.Upstream{
		Source: source, Put: put, PutEmpty: func(name string) { put(name) }, Remove: s.Remove,
		Break: func() { s.Stop(); stopped = true },
		Garble: func() {
			s.SetFault(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				fmt.Fprint(w, "<html>no registry</html>")
			})
		},
		Truncate: func() {
			s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				whole := httptest.NewRecorder()
				next.ServeHTTP(whole, r)
				_, _ = w.Write(whole.Body.Bytes()[:whole.Body.Len()/2])
			})
		},
		Hang: func() {
			s.SetFault(func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() })
		},
		Repair: func() {
			s.SetFault(note)
			if stopped {
				stopped = false
				if err := s.Start(); err != nil {
					t.Error(err)
				}
			}
		},
		LastRequest: requested.Last,
		Close: func() {
			if err := source.Close(); err != nil {
				t.Error(err)
			}
			s.Stop()
		},
	}
}
