package mcp_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// A nearRegistry answers without a socket, so that time can be simulated.
type nearRegistry struct {
	mcptest.Server
	failsWith atomic.Int64 // a status; 0: it works
	calls     atomic.Int64
}

func (n *nearRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	n.calls.Add(1)
	time.Sleep(10 * time.Millisecond)
	w := httptest.NewRecorder()
	if status := n.failsWith.Load(); status != 0 {
		w.WriteHeader(int(status))
	} else {
		n.ServeHTTP(w, r)
	}
	res := w.Result()
	res.Request = r
	return res, nil
}

// use runs a client four times a second, and returns how many calls the registry gets meanwhile.
func (n *nearRegistry) use(d time.Duration, client func()) int64 {
	before := n.calls.Load()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		client()
	}
	return n.calls.Load() - before
}

// failing returns a node with the default timers, whose registry has just begun to fail.
func failing(t *testing.T, plain bool, status int64) (*cache.Cache, *nearRegistry) {
	n := &nearRegistry{}
	n.Plain = plain
	for _, name := range many(20) {
		n.Put(mcptest.Entry{Name: name, Version: "1.0.0"})
	}
	source := open(t, "http://127.0.0.1:1", "", func(o *mcp.Options) { o.Interval = 0 })
	if err := source.AskThrough(n); err != nil {
		t.Fatal(err)
	}
	c := nodeWith(t, cache.Defaults(), source)
	time.Sleep(time.Second)
	for _, name := range many(20) {
		look(t, c, name)
	}
	n.failsWith.Store(status)
	return c, n
}

func TestClientsHaveAFailingRegistryTriedOnceASecond(t *testing.T) {
	const held = "a.b/server-0007"
	for _, client := range []string{"lookups", "a list", "a follower of the list"} {
		for _, plain := range []bool{false, true} {
			for _, outage := range []time.Duration{7 * time.Minute, 20 * time.Minute} { // the copy answers alone for ten minutes
				t.Run(fmt.Sprint(client, ", plain ", plain, ", ", outage), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c, n := failing(t, plain, http.StatusServiceUnavailable)
						asks := func() {}
						time.Sleep(outage)
						switch client {
						case "lookups":
							asks = func() { look(t, c, held); look(t, c, "a.b/server-0008") }
						case "a list":
							asks = func() { c.Names(t.Context(), &registry.NamesQuery{Kind: registry.KindMCP, Limit: 1}) }
						default:
							defer c.Subscribe(registry.Subscribe{Kind: registry.KindMCP, Prefix: new(""), Lists: true}).Close()
						}
						n.use(time.Minute, asks)
						if calls := n.use(time.Minute, asks); calls < 40 || calls > 66 {
							t.Errorf("%d calls in a minute, want about one a second", calls)
						}
						n.Put(mcptest.Entry{Name: held, Version: "2.0.0"})
						n.failsWith.Store(0)
						n.use(2*time.Second, asks)
						a, err := c.Lookup(t.Context(), &registry.Query{Name: held, MaxAge: -1, OnlyCached: true, Select: registry.DefaultSelect})
						if err != nil || a.Stale || a.Record.Latest() != "2.0.0" {
							t.Errorf("2 s after the outage: stale %t, age %s, %v", a.Stale, a.Age, err)
						}
					})
				})
			}
		}
	}
}

func TestARegistryKeepsItsPauseWithoutClientsOrIfItRefuses(t *testing.T) {
	for status, hasClients := range map[int64]bool{http.StatusServiceUnavailable: false, http.StatusTooManyRequests: true, http.StatusUnauthorized: true} {
		synctest.Test(t, func(t *testing.T) {
			c, n := failing(t, false, status)
			asks := func() { look(t, c, "a.b/server-0007") }
			time.Sleep(10 * time.Minute)
			n.use(time.Minute, asks)
			if !hasClients {
				asks = func() {}
			}
			if calls := n.use(10*time.Minute, asks); calls > 12 {
				t.Errorf("status %d: %d calls in ten minutes, want one in each", status, calls)
			}
		})
	}
}
