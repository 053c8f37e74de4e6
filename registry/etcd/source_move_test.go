package etcd_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	serve := func(instance string) *server {
		s := startServer(t)
		c := s.writer()
		defer c.Close()
		put(t, c, pairOf(micro("/micro/registry/", "web", "a", instance+":80"))...)
		return s
	}
	old, next := serve(nameserver.OldInstance), serve(nameserver.NewInstance)
	move := nameserver.StartMove(t, old.client, next.client)
	move.CheckSource(t, old.open(func(o *etcd.Options) { o.Address = registry.Strings{move.Address} }), "web")
}
