package kubernetes_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// spread returns EndpointSlices for instances of the suite, with at most two
// instances each.
func spread(service string, instances []registry.Instance) (list []object) {
	for i, in := range instances {
		e := in.Main()
		if i%2 == 0 {
			list = append(list, slice(service, int(e.Port)))
		}
		last := list[len(list)-1]
		if last["ports"].([]any)[0].(object)["port"] != int(e.Port) { // all endpoints of a slice have the same ports
			last = slice(service, int(e.Port))
			list = append(list, last)
		}
		last["endpoints"] = append(last["endpoints"].([]any), object{"addresses": []string{e.Address}})
	}
	return list
}

func TestConforms(t *testing.T) {
	for _, services := range []bool{true, false} {
		t.Run(fmt.Sprintf("may read Services %t", services), func(t *testing.T) {
			registrytest.Run(t, registrytest.Harness{Concurrent: true, OwnIDs: true, Alive: time.Second, Open: func(t testing.TB) registrytest.Upstream {
				api := kubernetestest.Start()
				if !services {
					api.Fail(kubernetestest.Services, "", kubernetestest.Error{Status: 403, Message: "services is forbidden"})
				}
				source, err := kubernetes.New(options(api))
				if err != nil {
					t.Fatal(err)
				}
				return upstream(api, source)
			}})
		})
	}
}

func upstream(api *kubernetestest.Server, source *kubernetes.Source) registrytest.Upstream {
	const namespace = "shop"
	put := func(name string, list []object) {
		api.Put(kubernetestest.Services, namespace, name, object{"spec": object{"type": "ClusterIP"}})
		if len(list) == 0 {
			list = []object{slice(name, 80)} // as Kubernetes does
		}
		for i, s := range list {
			api.Put(kubernetestest.Slices, namespace, fmt.Sprintf("%s-%d", name, i), managed(s))
		}
		for i := len(list); i < 8; i++ {
			api.Delete(kubernetestest.Slices, namespace, fmt.Sprintf("%s-%d", name, i))
		}
	}
	remove := func(name string) {
		api.Delete(kubernetestest.Services, namespace, name)
		for i := range 8 {
			api.Delete(kubernetestest.Slices, namespace, fmt.Sprintf("%s-%d", name, i))
		}
	}
	fault := func(f kubernetestest.Fault) func() { return func() { api.Break(f) } }
	return registrytest.Upstream{
		Source:   space{source, namespace},
		Put:      func(name string, list ...registry.Instance) { put(name, spread(name, list)) },
		PutEmpty: func(name string) { put(name, nil) },
		Remove:   remove,
		Break:    fault(kubernetestest.Refuse),
		Garble:   fault(kubernetestest.Garble),
		Truncate: fault(kubernetestest.Truncate),
		Hang:     fault(kubernetestest.Hang),
		Repair:   fault(kubernetestest.None),
		Reset: func(names ...string) {
			for _, name := range names {
				remove(name)
			}
			api.Forget()
		},
		Close: func() {
			_ = source.Close()
			api.Close()
		},
	}
}
