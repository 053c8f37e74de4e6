package consul_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
)

func TestTwoSourcesLeaveARealAgentToOtherProgramsToo(t *testing.T) {
	t.Parallel()
	const services = 150
	a := startAgent(t)
	p := relay.Start(t, testkit.Address(t), a.HTTP)
	name := func(n int) string { return fmt.Sprintf("s%d", n) }
	put := func(n, port int) {
		a.register(registration{"Node": "ext", "Address": "10.9.9.9", "Service": map[string]any{"Service": name(n), "Port": port, "Tags": []string{"t"}}})
	}
	for n := range services {
		put(n, 80)
	}
	var all []*recorder
	for _, tags := range [][]string{nil, {"t"}} {
		o := a.options()
		o.Address, o.Tags = registry.Strings{"http://" + p.Address}, tags
		src := open(t, o)
		for n := range services {
			r := watch(t, src, registry.Revision{}, name(n))
			defer r.close()
			all = append(all, r)
		}
	}
	for _, r := range all {
		r.kinds(registry.EventUpsert, registry.EventSynced)
	}
	// Half of the places for watches, and all other places.
	if most := p.PeakConnections(); most > 67 {
		t.Errorf("%d connections of a process that just began; at most 67 expected", most)
	}
	defer otherPrograms(t, a.URL(), 90)() // the agent accepts 200 connections
	for n := 0; n < services; n += 10 {
		put(n, 81)
	}
	for i, r := range all {
		if i%services%10 == 0 {
			r.kinds(registry.EventUpsert, registry.EventSynced, registry.EventUpsert)
		}
	}
	if most := p.PeakConnections(); most > 100 {
		t.Errorf("%d connections; at most 100 expected", most)
	}
}

// otherPrograms asks an agent over n connections. They stay open until the
// returned function is called. All requests must be answered.
func otherPrograms(t testing.TB, url string, n int) (end func()) {
	t.Helper()
	clients, answered := make([]http.Client, n), make([]error, n)
	var asking sync.WaitGroup
	for i := range clients {
		clients[i] = http.Client{Transport: &http.Transport{}, Timeout: deadline}
		asking.Go(func() {
			res, err := clients[i].Get(url + "/v1/status/leader")
			if err != nil {
				answered[i] = err
				return
			}
			defer res.Body.Close()
			if text, err := io.ReadAll(res.Body); err != nil || res.StatusCode != http.StatusOK {
				answered[i] = fmt.Errorf("%s: %s, %w", res.Status, text, err)
			}
		})
	}
	asking.Wait()
	if err := errors.Join(answered...); err != nil {
		t.Errorf("other programs are refused: %v", err)
	}
	return func() {
		for i := range clients {
			clients[i].CloseIdleConnections()
		}
	}
}
