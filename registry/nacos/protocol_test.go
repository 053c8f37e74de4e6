package nacos_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestPollsEndWhenTheServersSpeakGRPC(t *testing.T) {
	t.Parallel()
	server, o := start(t, nacostest.Options{Major: 1})
	t.Cleanup(server.Close)
	server.Put(inGroup("web"), at(80))
	s := open(t, o)
	v := view(t, s, "web")
	v.has("web", 80)
	if err := server.Upgrade(3); err != nil {
		t.Fatal(err)
	}
	server.Put(inGroup("web"), at(81))
	v.has("web", 81)
	if n := server.Connections(); n != 0 {
		t.Errorf("got %d connections over gRPC, want none before the next attempt", n)
	}
	s.RetryRPC()
	testkit.Until(t, "a subscription", func() bool { return server.Subscriptions() == 1 })
	server.Put(inGroup("web"), at(82))
	v.has("web", 82)
}

func TestAnOutageOfGRPCIsNoReasonToPoll(t *testing.T) {
	t.Parallel()
	server, o := start(t, nacostest.Options{Major: 3})
	t.Cleanup(server.Close)
	server.Put(inGroup("web"), at(80))
	s := open(t, o)
	v := view(t, s, "web")
	v.has("web", 80)
	if err := server.Upgrade(1); err != nil { // HTTP answers, and gRPC does not
		t.Fatal(err)
	}
	_, err := lookup(t, s, "web")
	fails(t, err, "registry nacos: gRPC at 127.0.0.1:", ": dial tcp 127.0.0.1:")
	if err := server.Upgrade(3); err != nil {
		t.Fatal(err)
	}
	server.Put(inGroup("web"), at(81))
	v.has("web", 81)
}
