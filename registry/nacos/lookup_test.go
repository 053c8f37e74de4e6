package nacos_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

func TestALookupOfAnInventedNameConnectsToNacos(t *testing.T) {
	t.Parallel()
	for _, covered := range []string{group, "*"} {
		server, o := start(t, nacostest.Options{Major: 3})
		t.Cleanup(server.Close)
		var connections atomic.Int32
		o.Group, o.Connected = covered, func() { connections.Add(1) }
		s := open(t, o)
		_, err := lookup(t, s, s.NameEndingIn("check"))
		if !errors.Is(err, registry.ErrNotFound) || connections.Load() != 1 {
			t.Errorf("group %s: %v after %d connections, want ErrNotFound after one", covered, err, connections.Load())
		}
	}
}
