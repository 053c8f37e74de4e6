package mcp_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	serve := func(instance string) string {
		s := &mcptest.Server{Plain: true}
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Stop)
		s.Put(remotes("web", []registry.Instance{nameserver.Instance(instance)}))
		return s.URL()
	}
	move := nameserver.StartMove(t, serve(nameserver.OldInstance), serve(nameserver.NewInstance))
	source, err := mcp.New(mcp.Options{Name: "reg", Address: registry.Strings{"http://" + move.Address}, Interval: 20 * time.Millisecond, Directory: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	move.CheckSource(t, source, "web")
}
