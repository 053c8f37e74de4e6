package clients_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/watch"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The frameworks are not modules that this one could have, so these tests make the
// calls that their registries for Consul make.

// TestGoMicro finds services as go-micro does: it asks for all instances, sorts out the
// ill ones itself, and follows them by a watch.
func TestGoMicro(t *testing.T) {
	c := startConsul(t)
	greeter := func(id, health string) {
		c.register(t, &api.AgentServiceRegistration{ID: id, Name: "greeter", Address: "127.0.0.1", Port: 9000,
			Tags: []string{"t-789caa562a2d4e2d52b252502ac8484c2d4a", "v-789c32d433d03300040000ffff02d600d2"}, Check: &api.AgentServiceCheck{TTL: "1h", Status: health}})
	}
	greeter("greeter-1", api.HealthPassing)
	greeter("greeter-2", api.HealthCritical)
	client := newClient(t, startBefore(t, c, "services: []\n").Data)
	stale := &api.QueryOptions{AllowStale: true}

	if _, err := client.Agent().Host(); err != nil { // without an answer, it takes the next address
		t.Error(err)
	}
	if names, _, err := client.Catalog().Services(stale); err != nil || len(names["greeter"]) != 2 {
		t.Errorf("got %v, %v", names, err)
	}
	if checks, _, err := client.Health().Checks("greeter", stale); err != nil || len(checks) != 2 || checks[0].ServiceID != "greeter-1" {
		t.Errorf("got %v, %v", checks, err)
	}
	healthy := func(list []*api.ServiceEntry) (ids []string) {
		for _, e := range list {
			if e.Service.Service == "greeter" && len(e.Service.Tags) == 2 && e.Checks.AggregatedStatus() != api.HealthCritical {
				ids = append(ids, e.Service.ID)
			}
		}
		return ids
	}
	list, _, err := client.Health().Service("greeter", "", false, stale)
	if ids := healthy(list); err != nil || len(list) != 2 || len(ids) != 1 || ids[0] != "greeter-1" {
		t.Errorf("got %v of %d, %v", ids, len(list), err)
	}

	p, err := watch.Parse(map[string]any{"service": "greeter", "type": "service"})
	if err != nil {
		t.Fatal(err)
	}
	seen := make(chan int, 100)
	p.Handler = func(_ uint64, result any) { seen <- len(healthy(result.([]*api.ServiceEntry))) }
	done := make(chan error, 1)
	go func() { done <- p.RunWithClientAndHclog(client, nil) }()
	if err := c.client.Agent().PassTTL("service:greeter-2", ""); err != nil {
		t.Fatal(err)
	}
	for end, found := time.After(deadline), false; !found; {
		select {
		case n := <-seen:
			found = n == 2
		case <-end:
			t.Fatal("the watch does not show that the second instance is well again")
		}
	}
	p.Stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestKratos finds services as Kratos does: by blocking queries for what is healthy,
// whose tagged addresses are whole URLs.
func TestKratos(t *testing.T) {
	c := startConsul(t)
	shop := func(id string) {
		c.register(t, &api.AgentServiceRegistration{ID: id, Name: "shop", Address: "127.0.0.1", Port: 9000, Tags: []string{"version=v1"},
			TaggedAddresses: map[string]api.ServiceAddress{"grpc": {Address: "grpc://127.0.0.1:9000?isSecure=false", Port: 9000}},
			Check:           &api.AgentServiceCheck{CheckID: "service:" + id, TTL: "1h", Status: api.HealthPassing}})
	}
	shop("shop-1")
	n := startBefore(t, c, "services: []\n")
	client := newClient(t, n.Data)
	ask := func(index uint64) ([]*api.ServiceEntry, uint64, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		q := &api.QueryOptions{WaitIndex: index, WaitTime: 55 * time.Second}
		list, meta, err := client.Health().Service("shop", "", true, q.WithContext(ctx))
		if err != nil {
			return nil, 0, err
		}
		return list, meta.LastIndex, nil
	}
	list, index, err := ask(0)
	if err != nil || len(list) != 1 || list[0].Service.TaggedAddresses["grpc"].Address != "grpc://127.0.0.1:9000?isSecure=false" || list[0].Service.Tags[0] != "version=v1" {
		t.Fatalf("got %+v, %v", list, err)
	}
	// It takes a list only if that has instances, and another index than the last one.
	follow := func(when string, want int) {
		t.Helper()
		testkit.Eventually(t, when, func() error {
			list, next, err := ask(index)
			if err != nil {
				return err
			}
			changed := len(list) > 0 && next != index
			index = next
			if !changed || len(list) != want {
				return fmt.Errorf("%d instances, changed: %t", len(list), changed)
			}
			return nil
		})
	}
	shop("shop-2")
	follow("a second instance", 2)
	n.restart()
	shop("shop-3")
	follow("a third instance after a restart of the node", 3)
}
