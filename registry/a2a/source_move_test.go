package a2a_test

import (
	"net"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

func TestLookupsFollowTheHostName(t *testing.T) {
	port := testkit.Ports(t, 1)[0]
	serve := func(instance string) string {
		g := &gateway{t: t, addr: net.JoinHostPort(nameserver.Host, port), agents: map[string]string{}}
		g.put("web", nameserver.Instance(instance))
		return testkit.NewServer(t, g).URL
	}
	move := nameserver.StartMoveAt(t, port, serve(nameserver.OldInstance), serve(nameserver.NewInstance))
	origin := "http://" + move.Address
	source, err := a2a.New(a2a.Options{Name: "reg", Catalogs: registry.Strings{origin}, Allow: registry.Strings{origin + " 127.0.0.0/8"}, Poll: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	move.CheckSource(t, source, "web")
}
