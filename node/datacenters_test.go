package node

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheDatacenterComesFromConsulAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	var up atomic.Bool
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !up.Load() || r.URL.Path != "/v1/catalog/datacenters" {
			http.Error(w, "No known Consul servers", http.StatusInternalServerError)
			return
		}
		_, _ = io.WriteString(w, `["prod","eu"]`)
	}))
	t.Cleanup(agent.Close)
	dir := t.TempDir()
	start := func(address string) *datacenters {
		cfg := parseConfig(t, fmt.Sprintf("node: {data_dir: %q}\nregistries: [{name: far, type: consul, address: %q, datacenter: eu}, {name: near, type: consul, address: %[2]q}]", dir, address))
		d := newDatacenters(cfg, slog.New(slog.DiscardHandler))
		t.Cleanup(d.close)
		<-d.follow(cfg)
		return d
	}
	names := func(d *datacenters) string { return fmt.Sprint(d.current.Load().Names(), d.current.Load().Complete()) }

	d := start(agent.URL)
	if got := names(d); got != "[dc1 eu] false" {
		t.Errorf("before Consul has answered: %s", got)
	}
	up.Store(true)
	testkit.Until(t, "the node knows its datacenter", func() bool { return names(d) == "[prod eu] true" })
	d.close()
	up.Store(false)
	if got := names(start(agent.URL)); got != "[prod eu] true" {
		t.Errorf("after a restart in an outage: %s", got)
	}
	if got := names(start(agent.URL + "/other")); got != "[prod eu] true" {
		t.Errorf("after a change of the address in an outage: %s", got)
	}
}
