package clients_test

import (
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A consul is a real Consul server, which keeps its catalog on disk.
type consul struct {
	*testkit.Consul
	client *api.Client
}

func startConsul(t *testing.T) *consul {
	t.Helper()
	c := testkit.NewConsul(t, "-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir(), "-node", "real", "-hcl", "performance { raft_multiplier = 1 }")
	c.Start()
	return &consul{c, newClient(t, c.HTTP)}
}

// register registers an instance, as a service does at its start.
func (c *consul) register(t *testing.T, in *api.AgentServiceRegistration) {
	t.Helper()
	if err := c.client.Agent().ServiceRegister(in); err != nil {
		t.Fatal(err)
	}
}

// newClient returns Consul's official client of the agent, or node, at an address.
func newClient(t *testing.T, address string) *api.Client {
	t.Helper()
	c, err := api.NewClient(&api.Config{Address: address})
	if err != nil {
		t.Fatal(err)
	}
	return c
}
