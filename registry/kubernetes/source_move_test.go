package kubernetes_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

func TestLookupsAndWatchesFollowTheHostName(t *testing.T) {
	old, next := kubernetestest.Start(), kubernetestest.Start()
	defer old.Close()
	defer next.Close()
	move := nameserver.StartMove(t, old.Address(), next.Address())
	o := options(old)
	o.Address = registry.Strings{"http://" + move.Address}
	source, err := kubernetes.New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	upstream(old, source).Put("web", nameserver.Instance(nameserver.OldInstance))
	upstream(next, source).Put("web", nameserver.Instance(nameserver.OldInstance))
	upstream(next, source).Put("web", nameserver.Instance(nameserver.NewInstance)) // an event that only the new server has
	move.CheckSource(t, source, "shop/web")
}
