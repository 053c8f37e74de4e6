package etcd_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

// startMove returns a source whose host name can move between two clusters.
func startMove(t *testing.T) (*nameserver.Move, *etcd.Source) {
	serve := func(instance string) *server {
		s := startServer(t)
		c := s.writer()
		defer c.Close()
		put(t, c, pairOf(micro("/micro/registry/", "web", "a", instance+":80"))...)
		return s
	}
	old, next := serve(nameserver.OldInstance), serve(nameserver.NewInstance)
	move := nameserver.StartMove(t, old.client, next.client)
	return move, old.open(func(o *etcd.Options) { o.Address = registry.Strings{move.Address} })
}

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	move, source := startMove(t)
	move.CheckSource(t, source, "web")
	testkit.Until(t, "the old connections end", func() bool { return move.Old.Connections() == 0 })
}

func TestALookupUnderWayOutlastsAMove(t *testing.T) {
	move, source := startMove(t)
	if err := move.Drain(t, nameserver.ReadService(source, "web")); err != nil {
		t.Error(err)
	}
}
