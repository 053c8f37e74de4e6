package kubernetes_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// shared is the only real cluster of this process. TestMain ends it.
var shared struct {
	cluster *kubernetestest.Cluster
	err     error
	spaces  atomic.Int32 // number of namespaces that tests have used
}

// A realSpace is a namespace of the real cluster that only one test uses.
type realSpace struct {
	t       testing.TB
	cluster *kubernetestest.Cluster
	name    string
	down    bool     // the API server was killed
	later   []func() // changes to make when it is back
}

func newSpace(t testing.TB) *realSpace {
	t.Helper()
	if shared.cluster == nil && shared.err == nil {
		shared.cluster, shared.err = kubernetestest.Open(registrytest.Installed(t, "kubernetes"), "nobody")
	}
	if shared.err != nil {
		t.Fatal("the real cluster: ", shared.err)
	}
	s := &realSpace{t: t, cluster: shared.cluster, name: fmt.Sprintf("space-%d", shared.spaces.Add(1))}
	s.must(s.cluster.AddNamespace(s.name))
	return s
}

// oldestSpace is a namespace in a cluster of its own, of the oldest version that the
// manual names.
func oldestSpace(t testing.TB) *realSpace {
	t.Helper()
	testkit.FurtherVersion(t, "kubernetes-oldest")
	cluster, err := kubernetestest.Open(registrytest.Installed(t, "kubernetes-oldest"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	s := &realSpace{t: t, cluster: cluster, name: "shop"}
	s.must(cluster.AddNamespace(s.name))
	return s
}

func (s *realSpace) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *realSpace) options() kubernetes.Options {
	return kubernetes.Options{Name: "kube", Address: registry.Strings{s.cluster.Address()}, Token: kubernetestest.AdminToken,
		TLS: fetch.TLS{CA: s.cluster.CA()}, Window: 2 * time.Second}
}

// change makes a change now, or when the API server is back.
func (s *realSpace) change(f func()) {
	if s.down {
		s.later = append(s.later, f)
		return
	}
	f()
}

// put gives a service these EndpointSlices, and no others.
func (s *realSpace) put(name string, list ...object) {
	s.change(func() {
		s.must(s.cluster.Put(kubernetestest.Services, s.name, name, object{"spec": object{"ports": []any{object{"port": 80}}}}))
		if len(list) == 0 {
			list = []object{slice(name, 80)} // as Kubernetes does
		}
		for i, o := range list {
			put := s.cluster.Put
			if strings.Contains(fmt.Sprint(o), ",") { // the API server refuses such an address
				put = s.cluster.Plant
			}
			s.must(put(kubernetestest.Slices, s.name, fmt.Sprintf("%s-%d", name, i), o))
		}
		s.deleteFrom(name, len(list))
	})
}

func (s *realSpace) deleteFrom(name string, first int) {
	for i := first; i < 4; i++ {
		s.must(s.cluster.Delete(kubernetestest.Slices, s.name, fmt.Sprintf("%s-%d", name, i)))
	}
}

func (s *realSpace) remove(name string) {
	s.change(func() {
		s.must(s.cluster.Delete(kubernetestest.Services, s.name, name))
		s.deleteFrom(name, 0)
	})
}

// kill ends the API server at once.
func (s *realSpace) kill() {
	s.cluster.KillAPI()
	s.down = true
}

// revive starts it again, and makes the changes that had to wait.
func (s *realSpace) revive() {
	s.t.Helper()
	s.must(s.cluster.StartAPI())
	s.down = false
	for _, f := range s.later {
		f()
	}
	s.later = nil
}
