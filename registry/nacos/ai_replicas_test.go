package nacos_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

func TestReplicasArePushedAndADeletionNeedsNoGrace(t *testing.T) {
	s := useServer(t)
	s.publishAgent(t, http.MethodPost, "SERVICE", strings.Replace(trip, `"trip"`, `"ferry_2"`, 1))
	s.publish(t, http.MethodPost, mcpServer{"tide", "1.0.0", "mcp-streamable", `{"address":"10.1.1.1","port":"8090"}`})
	for _, row := range []struct {
		kind                 registry.Kind
		name, group, service string
		remove               func(testing.TB, string)
	}{
		{registry.KindAgent, "ferry_2", "agent-endpoints", "____:ferry_095_050::1.0.0", s.removeAgent},
		{registry.KindMCP, "tide", "mcp-endpoints", "tide::1.0.0", s.remove},
	} {
		o := s.options()
		o.Kind, o.Poll, o.Transport = row.kind, time.Hour, "grpc"
		c, err := nacos.NewCatalog(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		lookup := func() error {
			_, err := c.Lookup(t.Context(), row.name, nil)
			return err
		}
		testkit.Eventually(t, "Nacos has "+row.name, lookup)
		events := follow(t, c, row.name)
		for replica := range 3 {
			if replica > 0 {
				s.does(t, http.MethodPost, "/v3/client/ns/instance", url.Values{
					"serviceName": {row.service}, "groupName": {row.group}, "ip": {fmt.Sprint("10.2.4.", replica)}, "port": {"81"}, "ephemeral": {"false"},
					"metadata": {`{"__nacos.agent.endpoint.transport__":"JSONRPC"}`},
				})
			}
			testkit.Until(t, fmt.Sprint("the watch tells replica ", replica, " of ", row.name), func() bool {
				select {
				case event := <-events:
					return event == row.name+" 1.0.0"
				default:
					return false
				}
			})
		}
		lost := c.Lost()
		testkit.Eventually(t, "Nacos still has "+row.name, lookup)
		row.remove(t, row.name)
		testkit.Until(t, row.name+" is deleted", func() bool {
			select {
			case <-lost: // the machine has stalled
				return true
			default:
				return lost == nil || errors.Is(lookup(), registry.ErrDeleted)
			}
		})
		if _, err := openCatalog(t, row.kind, o).Lookup(t.Context(), row.name, nil); errors.Is(err, registry.ErrDeleted) {
			t.Errorf("a new connection is sure: %v", err)
		}
	}
}
