package nacos_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const group = "DEFAULT_GROUP"

// start starts a Nacos in memory, and returns options for it.
func start(t testing.TB, o nacostest.Options) (*nacostest.Server, nacos.Options) {
	t.Helper()
	s, err := nacostest.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	return s, nacos.Options{
		Name: "nacos", Address: registry.Strings{s.Address()}, Group: group,
		Username: o.User, Password: o.Password, Poll: 200 * time.Millisecond,
	}
}

// hosts returns instances of the suite in Nacos's form.
func hosts(instances []registry.Instance) []nacostest.Host {
	list := make([]nacostest.Host, len(instances))
	for i, in := range instances {
		e := in.Main()
		list[i] = nacostest.Host{IP: e.Address, Port: int(e.Port), Weight: 1, Healthy: true, Enabled: true, Ephemeral: true, ClusterName: "DEFAULT"}
	}
	return list
}

func TestConformsOverEachProtocolAndVersion(t *testing.T) {
	for _, row := range []struct {
		major     int
		transport string
	}{{3, "grpc"}, {2, "auto"}, {3, "http"}, {2, "http"}, {1, "auto"}} {
		t.Run(fmt.Sprintf("version %d over %s", row.major, row.transport), func(t *testing.T) {
			registrytest.Run(t, registrytest.Harness{AnyName: true, Concurrent: true, OwnIDs: true, Open: func(t testing.TB) registrytest.Upstream {
				s, o := start(t, nacostest.Options{Major: row.major, User: "reader", Password: "secret"})
				o.Transport, o.Documents = row.transport, true
				u := upstream(t, s, o)
				if row.transport == "http" || row.major == 1 {
					u.LastRequest = s.LastRequest
				}
				return u
			}})
		})
	}
}

func upstream(t testing.TB, s *nacostest.Server, o nacos.Options) registrytest.Upstream {
	t.Helper()
	source, err := nacos.New(o)
	if err != nil {
		t.Fatal(err)
	}
	fault := func(f nacostest.Fault) func() {
		return func() {
			if err := s.Break(f); err != nil {
				t.Fatal(err)
			}
		}
	}
	name := func(name string) nacostest.Service { return nacostest.Service{Group: group, Name: name} }
	return registrytest.Upstream{
		Source:   source,
		Put:      func(service string, list ...registry.Instance) { s.Put(name(service), hosts(list)...) },
		PutEmpty: func(service string) { s.Put(name(service)) },
		Remove:   func(service string) { s.Remove(name(service)) },
		Break:    fault(nacostest.Refuse),
		Garble:   fault(nacostest.Garble),
		Truncate: fault(nacostest.Truncate),
		Hang:     fault(nacostest.Hang),
		Repair:   fault(nacostest.None),
		Close: func() {
			_ = source.Close()
			s.Close()
		},
	}
}
