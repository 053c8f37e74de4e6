package consul_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// An agent that comes back without its data deregisters the services that it
// had registered, although these are still running.
func TestServicesOfARealAgentThatLostItsDataAreNotDeletedDeliberately(t *testing.T) {
	t.Parallel()
	server := startAgent(t)
	data := filepath.Join(t.TempDir(), "data")
	host := newAgent(t, "-node", "host", "-data-dir", data, "-retry-join", server.Serf,
		"-node-id", "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee") // the agent keeps its id after the loss, as if the id was configured
	host.Start()
	names := []string{"web", "db", "cart"}
	for _, name := range names {
		host.send("/v1/agent/service/register", map[string]any{"Name": name, "Port": 80})
	}
	src := open(t, server.options())
	var all []*recorder
	for _, name := range names {
		testkit.Until(t, name+" in the catalog", func() bool {
			_, err := lookup(t, src, name, nil)
			return err == nil
		})
		r := watch(t, src, registry.Revision{}, name)
		defer r.close()
		r.kinds(registry.EventUpsert, registry.EventSynced)
		all = append(all, r)
	}
	host.Kill()
	if err := os.RemoveAll(data); err != nil {
		t.Fatal(err)
	}
	host.Start()
	for i, r := range all {
		events := r.await("delete of "+names[i], func(all []registry.Event) bool { return all[len(all)-1].Kind == registry.EventDelete })
		if events[len(events)-1].Deliberate {
			t.Errorf("%s: told as deregistered", names[i])
		}
	}
	if body, err := server.call(http.MethodGet, "/v1/catalog/node/host", nil); err != nil || !bytes.Contains(body, []byte(`"Services": {}`)) && !bytes.Contains(body, []byte(`"Services":{}`)) {
		t.Errorf("the test's node has not lost its services: %s, %v", body, err)
	}
}
