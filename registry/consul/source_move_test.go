package consul_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
)

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	old, next := memory{startServer(t)}, memory{startServer(t)}
	old.put("web", nameserver.Instance(nameserver.OldInstance))
	next.put("web", nameserver.Instance(nameserver.OldInstance))
	next.put("web", nameserver.Instance(nameserver.NewInstance))
	move := nameserver.StartMove(t, old.URL(), next.URL())
	o := to(old.Server)
	o.Address, o.Wait = registry.Strings{"http://" + move.Address}, 500*time.Millisecond
	move.CheckSource(t, open(t, o), "web")
}
