package consul_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// The dump is not documented, so this test names what the adapter expects of it.
func TestTheDumpOfARealConsulShowsEveryKindOfChange(t *testing.T) {
	t.Parallel()
	a, names := startAgent(t), serviceNames(4)
	type fields = map[string]any
	put := func(change fields, service fields) {
		r := registration{"Node": "one", "Address": "10.9.9.9", "Service": service}
		for key, value := range change {
			r[key] = value
		}
		a.register(r)
	}
	for _, name := range names {
		put(fields{"Node": "node-" + name}, fields{"Service": name, "Port": 80})
	}
	put(nil, fields{"Service": "s0", "Port": 80})
	var counted reads
	counted.take()
	target, _ := url.Parse(a.URL())
	pass := httputil.NewSingleHostReverseProxy(target)
	pass.Transport, pass.ErrorHandler = a.http.Transport, func(http.ResponseWriter, *http.Request, error) {}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { counted.fault(w, r, pass) }))
	defer front.Close()
	o := a.options()
	o.Address, o.Blocking = registry.Strings{front.URL}, 1
	r := watch(t, open(t, o), registry.Revision{}, names...)
	defer r.close()
	r.changes(0)
	check := func(id, service, status, output string) func() {
		return func() {
			put(fields{"Check": fields{"CheckID": id, "Name": id, "ServiceID": service, "Status": status, "Output": output}}, nil)
		}
	}
	drop := func(key, id string) func() {
		return func() { a.send("/v1/catalog/deregister", registration{"Node": "one", key: id}) }
	}
	for i, row := range []struct {
		what   string
		change func()
	}{
		{"port", func() { put(nil, fields{"Service": "s0", "Port": 81}) }},
		{"tags", func() { put(nil, fields{"Service": "s0", "Port": 81, "Tags": []string{"a"}}) }},
		{"metadata", func() { put(nil, fields{"Service": "s0", "Port": 81, "Tags": []string{"a"}, "Meta": fields{"a": "b"}}) }},
		{"new instance", func() { put(nil, fields{"Service": "s0", "ID": "Second", "Port": 82}) }},
		{"new check", check("own", "Second", "passing", "")},
		{"status", check("own", "Second", "critical", "")},
		{"output", check("own", "Second", "critical", "why")},
		{"removed check", drop("CheckID", "own")},
		{"removed instance", drop("ServiceID", "Second")},
		{"check of the node", check("disk", "", "warning", "")},
		{"removed check of the node", drop("CheckID", "disk")},
		{"address of the node", func() { put(fields{"Address": "10.9.9.8"}, nil) }},
		{"metadata of the node", func() { put(fields{"Address": "10.9.9.8", "NodeMeta": fields{"zone": "a"}}, nil) }},
		{"removed node", drop("Node", "one")},
	} {
		counted.take()
		row.change()
		if e := r.changes(i + 1)[i]; e.Kind != registry.EventUpsert || e.Name != "s0" {
			t.Fatalf("%s: got %+v", row.what, e)
		}
		if of, blocking := counted.take(); len(of) != 1 || of["s0"] != 1 || blocking > 0 {
			t.Errorf("%s: %d blocking queries, and these reads: %v", row.what, blocking, of)
		}
	}
}

var crowdSize = flag.Int("services", 1000, "how many services BenchmarkChangeAmongManyServices watches")

// BenchmarkChangeAmongManyServices measures the time from the start of a write to the event
// of a watch, with a Consul that has its default limits and with the default rate. The writes
// follow each other at once, so each meets the pause between two dumps.
func BenchmarkChangeAmongManyServices(b *testing.B) {
	a, names := startAgent(b), serviceNames(*crowdSize)
	put := func(n, port int, status string) {
		a.register(registration{"Node": fmt.Sprint("node-", n%100), "Address": "10.9.9.9", "Service": map[string]any{"Service": names[n], "Port": port},
			"Check": map[string]any{"CheckID": names[n], "Name": "alive", "ServiceID": names[n], "Status": status}})
	}
	for n := range names {
		put(n, 80, "passing")
	}
	o := a.options()
	o.Rate = 200
	src, seen := open(b, o), make(chan registry.Event, 2*len(names))
	ctx, stop := context.WithCancel(b.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	for _, name := range names {
		watching.Go(func() {
			_ = src.Watch(ctx, registry.Revision{}, []string{name}, func(e registry.Event) {
				if e.Kind == registry.EventUpsert {
					seen <- e
				}
			})
		})
	}
	await := func() {
		select {
		case <-seen:
		case <-time.After(3 * deadline):
			b.Fatal("an event is missing")
		}
	}
	for range names {
		await()
	}
	var took []time.Duration
	for random := rand.New(rand.NewPCG(1, 2)); b.Loop(); {
		began := time.Now()
		put(random.IntN(len(names)), 81+len(took), []string{"passing", "critical"}[len(took)%2])
		await()
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Milliseconds()), "p50-ms")
	b.ReportMetric(float64(took[len(took)*99/100].Milliseconds()), "p99-ms")
}
