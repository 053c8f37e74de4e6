package clients_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/hashicorp/consul/api/watch"

	"github.com/edgecache/edgecache/internal/testkit"
)

// TestProgramsThatWriteUseNodesAsTheirAgent registers services through three
// nodes in front of a real Consul. Each change must be seen on all nodes as soon as
// the call that made it has returned.
func TestProgramsThatWriteUseNodesAsTheirAgent(t *testing.T) {
	consul := testkit.StartConsul(t)
	nodes := startProxies(t, consul)
	for _, step := range []struct {
		name string
		run  func(t *testing.T, nodes []*api.Client)
	}{
		{"register, heartbeat, deregister", heartbeat}, {"the catalog", catalog}, {"maintenance", maintenance},
		{"the KV store", store}, {"a lock", lock}, {"a transaction", transaction}, {"a watch", follow},
	} {
		t.Run(step.name, func(t *testing.T) { step.run(t, nodes) })
	}
	t.Run("an outage", func(t *testing.T) { outage(t, consul, nodes) })
}

// seen fails if any node describes the service otherwise than with these
// instances, as in "web-1:80 passing".
func seen(t *testing.T, nodes []*api.Client, service string, want ...string) {
	t.Helper()
	for i, n := range nodes {
		list, _, err := n.Health().Service(service, "", false, nil)
		if err != nil {
			t.Fatalf("node %d: %v", i+1, err)
		}
		got := []string{}
		for _, e := range list {
			got = append(got, fmt.Sprintf("%s:%d %s", e.Service.ID, e.Service.Port, e.Checks.AggregatedStatus()))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("node %d has %q of %s, want %q", i+1, got, service, want)
		}
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// heartbeat does what frameworks do: they register with a TTL, and then send
// heartbeats, in one of two ways.
func heartbeat(t *testing.T, nodes []*api.Client) {
	for round := range 5 {
		agent := nodes[round%len(nodes)].Agent()
		service := fmt.Sprintf("web-%d", round)
		id := service + "-1"
		register := func(port int) {
			t.Helper()
			ok(t, agent.ServiceRegister(&api.AgentServiceRegistration{ID: id, Name: service, Port: port, Address: "10.0.0.1", Tags: []string{"v1"},
				TaggedAddresses: map[string]api.ServiceAddress{"grpc": {Address: "grpc://10.0.0.1:9000", Port: 9000}},
				Checks:          api.AgentServiceChecks{{CheckID: "service:" + id, TTL: "20s", DeregisterCriticalServiceAfter: "10m"}}}))
		}
		seen(t, nodes, service)
		register(80)
		seen(t, nodes, service, id+":80 critical")
		ok(t, agent.UpdateTTL("service:"+id, "pass", "pass"))
		seen(t, nodes, service, id+":80 passing")
		ok(t, agent.UpdateTTL("service:"+id, "still there", "pass"))
		seen(t, nodes, service, id+":80 passing")
		ok(t, agent.FailTTL("service:"+id, "overloaded")) //nolint:staticcheck // older programs use it
		seen(t, nodes, service, id+":80 critical")
		register(81)
		for i, n := range nodes {
			if names, _, err := n.Catalog().Services(nil); err != nil || names[service] == nil {
				t.Errorf("node %d lists %v, %v", i+1, names, err)
			}
		}
		if list, _, err := nodes[0].Catalog().Service(service, "", nil); err != nil || list[0].ServicePort != 81 || list[0].ServiceTaggedAddresses["grpc"].Port != 9000 {
			t.Errorf("got %+v, %v", list, err)
		}
		ok(t, agent.ServiceDeregister(id))
		seen(t, nodes, service)
	}
}

// catalog registers without the client's own types, which have fields that older
// servers refuse.
func catalog(t *testing.T, nodes []*api.Client) {
	type object = map[string]any
	change := func(verb string, body object) {
		t.Helper()
		_, err := nodes[1].Raw().Write("/v1/catalog/"+verb, body, nil, nil)
		ok(t, err)
	}
	service := func(port int, status string) object {
		return object{"Node": "far", "Address": "10.0.0.7", "Service": object{"ID": "db-1", "Service": "db", "Port": port},
			"Check": object{"CheckID": "db", "Name": "db", "ServiceID": "db-1", "Status": status}}
	}
	change("register", service(5432, "passing"))
	seen(t, nodes, "db", "db-1:5432 passing")
	change("register", service(5433, "critical"))
	seen(t, nodes, "db", "db-1:5433 critical")
	change("register", object{"Node": "far", "Address": "10.0.0.8"})
	for _, n := range nodes {
		if list, _, err := n.Catalog().Service("db", "", nil); err != nil || len(list) != 1 || list[0].Address != "10.0.0.8" {
			t.Errorf("got %+v, %v", list, err)
		}
	}
	change("deregister", object{"Node": "far", "CheckID": "db"})
	seen(t, nodes, "db", "db-1:5433 passing")
	change("deregister", object{"Node": "far"})
	seen(t, nodes, "db")
}

func maintenance(t *testing.T, nodes []*api.Client) {
	agent := nodes[2].Agent()
	ok(t, agent.ServiceRegister(&api.AgentServiceRegistration{Name: "api", Port: 1}))
	seen(t, nodes, "api", "api:1 passing")
	ok(t, agent.EnableServiceMaintenance("api", "update"))
	seen(t, nodes, "api", "api:1 maintenance")
	ok(t, agent.DisableServiceMaintenance("api"))
	ok(t, agent.EnableNodeMaintenance("update"))
	seen(t, nodes, "api", "api:1 maintenance")
	ok(t, agent.DisableNodeMaintenance())
	seen(t, nodes, "api", "api:1 passing")
}

func store(t *testing.T, nodes []*api.Client) {
	kv := nodes[0].KV()
	if p, _, err := kv.Get("settings/none", nil); p != nil || err != nil {
		t.Errorf("got %v, %v", p, err)
	}
	value := []byte(strings.Repeat("<ü>", 50_000))
	_, err := kv.Put(&api.KVPair{Key: "settings/a b", Value: value}, nil)
	ok(t, err)
	p, meta, err := nodes[1].KV().Get("settings/a b", nil)
	if err != nil || string(p.Value) != string(value) {
		t.Fatalf("got %v, %v", p, err)
	}
	changed := make(chan error, 1)
	go func() {
		next, _, err := nodes[2].KV().Get("settings/a b", &api.QueryOptions{WaitIndex: meta.LastIndex, WaitTime: time.Minute})
		if err == nil && string(next.Value) != "new" {
			err = fmt.Errorf("the blocking query returned %.20q", next.Value)
		}
		changed <- err
	}()
	if swapped, _, err := kv.CAS(&api.KVPair{Key: p.Key, Value: []byte("new"), ModifyIndex: p.ModifyIndex}, nil); !swapped || err != nil {
		t.Errorf("got %v, %v", swapped, err)
	}
	if swapped, _, err := kv.CAS(&api.KVPair{Key: p.Key, Value: []byte("late"), ModifyIndex: p.ModifyIndex}, nil); swapped || err != nil {
		t.Errorf("got %v, %v", swapped, err)
	}
	ok(t, <-changed)
	if keys, _, err := kv.Keys("settings/", "", nil); err != nil || len(keys) != 1 {
		t.Errorf("got %v, %v", keys, err)
	}
	_, err = kv.DeleteTree("settings/", nil)
	ok(t, err)
}

func lock(t *testing.T, nodes []*api.Client) {
	first, err := nodes[0].LockKey("lock")
	ok(t, err)
	lost, err := first.Lock(nil)
	ok(t, err)
	second, err := nodes[1].LockOpts(&api.LockOptions{Key: "lock", LockTryOnce: true, LockWaitTime: 100 * time.Millisecond})
	ok(t, err)
	if held, err := second.Lock(nil); held != nil || err != nil {
		t.Errorf("two hold the lock: %v", err)
	}
	ok(t, first.Unlock())
	<-lost
	if held, err := second.Lock(nil); held == nil || err != nil {
		t.Errorf("nobody holds the lock, and it is not to be had: %v", err)
	}
	ok(t, second.Unlock())
}

// transaction uses a machine without an agent, because an agent removes from its
// own machine what it does not know.
func transaction(t *testing.T, nodes []*api.Client) {
	_, err := nodes[0].Raw().Write("/v1/catalog/register", map[string]string{"Node": "away", "Address": "10.0.0.3"}, nil, nil)
	ok(t, err)
	service := api.AgentService{ID: "t-1", Service: "t", Port: 7}
	run := func(verb api.ServiceOp) {
		t.Helper()
		done, resp, _, err := nodes[0].Txn().Txn(api.TxnOps{
			{KV: &api.KVTxnOp{Verb: api.KVSet, Key: "t", Value: []byte("1")}},
			{Service: &api.ServiceTxnOp{Verb: verb, Node: "away", Service: service}},
		}, nil)
		if err != nil || !done {
			t.Fatalf("got %+v, %v", resp, err)
		}
	}
	run(api.ServiceSet)
	seen(t, nodes, "t", "t-1:7 passing")
	run(api.ServiceDelete)
	seen(t, nodes, "t")
}

func follow(t *testing.T, nodes []*api.Client) {
	plan, err := watch.Parse(map[string]any{"type": "service", "service": "followed"})
	ok(t, err)
	ports := make(chan int, 100)
	plan.Handler = func(_ uint64, result any) {
		for _, e := range result.([]*api.ServiceEntry) {
			ports <- e.Service.Port
		}
	}
	done := make(chan error, 1)
	go func() { done <- plan.RunWithClientAndHclog(nodes[0], nil) }()
	end := time.After(30 * time.Second)
	for port := 1; port <= 3; port++ {
		ok(t, nodes[port%3].Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "followed", Port: port}))
		for seen := 0; seen != port; {
			select {
			case seen = <-ports:
			case <-end:
				t.Fatalf("the watch does not show port %d", port)
			}
		}
	}
	plan.Stop()
	ok(t, <-done)
}

func outage(t *testing.T, consul *testkit.Consul, nodes []*api.Client) {
	ok(t, nodes[0].Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "kept", Port: 1}))
	seen(t, nodes, "kept", "kept:1 passing")
	consul.Kill()
	_, err := nodes[0].KV().Put(&api.KVPair{Key: "a"}, nil)
	if said, failed := errors.AsType[api.StatusError](err); !failed || said.Code != 500 || !strings.Contains(said.Body, "Consul does not answer") {
		t.Errorf("got %v", err)
	}
	seen(t, nodes, "kept", "kept:1 passing")
	consul.Start()
	_, err = nodes[1].KV().Put(&api.KVPair{Key: "a"}, nil)
	ok(t, err)
	ok(t, nodes[2].Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "kept", Port: 2}))
	for _, n := range nodes {
		testkit.Until(t, "the node has found Consul again", func() bool {
			list, meta, err := n.Health().Service("kept", "", false, nil)
			old := err == nil && len(list) == 1 && list[0].Service.Port == 1
			if old && meta.LastContact == 0 {
				t.Fatal("an old answer is called fresh")
			}
			return !old
		})
	}
	seen(t, nodes, "kept", "kept:2 passing")
}

// startProxies starts a cluster of three nodes in front of Consul.
func startProxies(t *testing.T, consul *testkit.Consul) []*api.Client {
	t.Helper()
	c := testkit.NewCluster(t, binary)
	c.Seeds = 2
	var nodes []*api.Client
	for _, n := range []*testkit.Node{c.Add(), c.Add(), c.Add()} {
		n.Configure(fmt.Sprintf("consul: {proxy: on}\nregistries: [{name: consul, type: consul, address: \"http://%s\"}]\n", consul.HTTP))
		n.Start()
		nodes = append(nodes, newClient(t, n.Data))
	}
	for _, n := range c.Nodes {
		testkit.Until(t, "each node knows all members", func() bool {
			resp, err := http.Get("http://" + n.Admin + "/v1/members")
			if err != nil {
				return false
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			return err == nil && strings.Count(string(text), `"state":"alive"`) == len(nodes)
		})
	}
	return nodes
}
