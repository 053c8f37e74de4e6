package e2e_test

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A consul is a real Consul in development mode: its catalog lives in memory
// and ends with the process.
type consul struct {
	*testkit.Consul
	t *testing.T
}

func startConsul(t *testing.T) *consul {
	t.Helper()
	return &consul{testkit.StartConsul(t), t}
}

type object = map[string]any

// put sends a change to Consul's API. When put returns, the catalog has the
// change.
func (c *consul) put(path string, body object) {
	c.t.Helper()
	data, err := json.Marshal(body)
	if err != nil {
		c.t.Fatal(err)
	}
	a, err := try(http.MethodPut, c.URL()+path, string(data))
	if err != nil || a.status != http.StatusOK {
		c.t.Fatalf("PUT %s: %v, %v", path, a, err)
	}
}

// register adds an instance to a service. The instance is on a Consul node of
// its own.
func (c *consul) register(service, id string, port int) {
	c.t.Helper()
	c.put("/v1/catalog/register", object{"Node": "node-" + id, "Address": "10.9.9.9",
		"Service": object{"ID": id, "Service": service, "Address": "10.0.0.1", "Port": port}})
}

// deregister removes an instance, but gives its Consul node another service
// first. If a node has no services left, its agent may have lost its data, and
// edgecache would not believe at once that the instance is gone.
func (c *consul) deregister(id string) {
	c.t.Helper()
	c.put("/v1/catalog/register", object{"Node": "node-" + id, "Address": "10.9.9.9", "Service": object{"Service": "neighbour"}})
	c.put("/v1/catalog/deregister", object{"Node": "node-" + id, "ServiceID": id})
}
