package consul_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestABlockingQueryGetsAnOlderRecordOnlyIfTheRegistryConfirmsIt(t *testing.T) {
	for path, failure := range map[string]string{
		"/v1/health/service/web?": "500", "/v1/health/state/any?": "500", "/v1/kv/config/a?": "424", "/v1/kv/config/?recurse&": "424", "/v1/services/web?": "504",
	} {
		keys := newKVStore("config/a")
		n := holding(t, keys, "", consul.Options{})
		n.Set(registry.KindService, "web", func() *registry.Record {
			return &registry.Record{Wishes: registry.NoWishes, Instances: []registry.Instance{{ID: "a", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}}}}
		})
		h := n.Get(t, path).Header
		own, err := strconv.ParseUint(cmp.Or(h.Get("X-Consul-Index"), h.Get("Edgecache-Index")), 10, 64)
		if err != nil {
			t.Fatal(path, err)
		}
		with := func(index uint64) string { return fmt.Sprint(path, "wait=1ms&index=", index) }
		newer := with(own + 1<<32 + 7)
		expect(t, n, map[string]string{newer: "200"})

		n.Break(registry.KindService, errors.New("down"))
		keys.mu.Lock()
		keys.down = true
		keys.mu.Unlock()
		if err := n.Cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}); err != nil {
			t.Fatal(err)
		}
		testkit.Until(t, path+" is stale", func() bool { return n.Get(t, newer).Status != 200 })
		expect(t, n, map[string]string{newer: failure + " your index is newer", with(own): "200", with(own - 1): "200", path: "200"})
	}
}

func TestABlockingQueryGetsAnOlderRecordSoonAfterTheRegistryHasConfirmedIt(t *testing.T) {
	for _, path := range []string{"/v1/health/service/web?", "/v1/health/state/any?", "/v1/kv/config/a?", "/v1/services/web?"} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			keys := newKVStore("config/a")
			n := holding(t, keys, "", consul.Options{})
			n.Set(registry.KindService, "web", func() *registry.Record {
				return &registry.Record{Wishes: registry.NoWishes, Instances: []registry.Instance{{ID: "a", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}}}}
			})
			fail := func(err error) {
				n.Break(registry.KindService, err)
				keys.mu.Lock()
				defer keys.mu.Unlock()
				keys.down = err != nil
			}
			h := n.Get(t, path).Header
			own, err := strconv.ParseUint(cmp.Or(h.Get("X-Consul-Index"), h.Get("Edgecache-Index")), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			newer := fmt.Sprint(path, "index=", own+1<<32+7)
			fail(errors.New("down"))
			if err := n.Cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}); err != nil {
				t.Fatal(err)
			}
			testkit.Until(t, "the record is stale", func() bool { return n.Get(t, newer+"&wait=1ms").Status != 200 })
			testkit.Until(t, "nobody waits", func() bool { return n.Cache.Stats().Subscriptions == 0 })

			var status atomic.Int64
			go func() {
				req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL+newer+"&wait=10m", nil)
				if resp, err := http.DefaultClient.Do(req); err == nil {
					status.Store(int64(resp.StatusCode))
					resp.Body.Close()
				}
			}()
			testkit.Until(t, "the query waits", func() bool { return n.Cache.Stats().Subscriptions > 0 })
			fail(nil)
			testkit.Until(t, "the query has the record", func() bool { return n.Get(t, path).Status == 200 && status.Load() == 200 })
		})
	}
}
