package trial_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/trial"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// observe switches to another version of the adapter, and returns its findings until the test ends.
func (n *node) observe(next adapter.Options) <-chan trial.Finding {
	n.t.Helper()
	former := n.trials.Running()
	n.routes = n.open(next)
	if err := n.cache.Reload(n.routes, cache.Defaults()); err != nil {
		n.t.Fatal(err)
	}
	n.trials.Follow(n.routes)
	findings, ended := make(chan trial.Finding), make(chan struct{})
	strict, _ := loss.Parse("0%")
	go func() {
		defer close(ended)
		n.trials.Observe(n.t.Context(), former, strict, func(f trial.Finding) {
			select {
			case findings <- f:
			case <-n.t.Context().Done():
			}
		})
	}()
	n.t.Cleanup(func() { <-ended })
	return findings
}

// polling returns an adapter that polls a registry with two services. later is what a poll with a cursor returns.
func polling(t *testing.T, url, later string) adapter.Options {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	o := adapter.Defaults()
	o.Name, o.Poll, o.Allow, o.Config = "echo", 100*time.Millisecond, []string{url}, map[string]any{"url": url}
	o.Plugin = testkit.Files(t, "p.js", `/* edgecache {name: p, kind: adapter} */
export async function poll(cursor) {
  const hosts = await (await fetch(config.url)).json();
  const instances = hosts.map((address) => ({address, port: 80}));
  const records = ["s0", "s1"].map((name) => ({name, instances}));
  return {cursor: "1", complete: true, records: cursor ? `+later+` : records};
}`)
	return o
}

func hostsAt(t *testing.T, hosts *atomic.Value) string {
	hosts.Store(`["10.0.0.1", "10.0.0.2"]`)
	return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, hosts.Load()) })).URL
}

func TestALossThatOnlyALaterPollCausesIsFoundAfterTheSwitch(t *testing.T) {
	t.Parallel()
	url := hostsAt(t, new(atomic.Value))
	n := startHolding(t, nil, polling(t, url, "records"))
	next := polling(t, url, "records.map((r) => ({...r, instances: r.instances.slice(1)}))")
	refuses(t, "the first poll", n.try(nil, next), "")
	findings := n.observe(next)
	for range 30 {
		if f := <-findings; f.Loss.Lost > 0 {
			if f.Plugin != "echo" || f.Loss.What != "instances" {
				t.Errorf("%+v", f)
			}
			return
		}
	}
	t.Error("no loss is found")
}

func TestACachedAnswerThatTheRegistryHasOvertakenIsNoLoss(t *testing.T) {
	t.Parallel()
	var hosts atomic.Value
	url := hostsAt(t, &hosts)
	hosts.Store(`["10.0.0.1"]`)
	n := startHolding(t, nil, polling(t, url, "records"))
	next := polling(t, url, "[...records]")
	next.Poll = time.Hour
	findings := n.observe(next)
	<-findings
	hosts.Store(`["10.0.0.1", "10.0.0.2"]`)
	n.ask("s0", registry.Select{}, request("")) // a new question, which both versions are asked at once
	doubts := 0
	for range 30 {
		f := <-findings
		if f.Loss.Lost > 0 {
			t.Fatalf("%+v", f)
		}
		if f.Doubted > 0 {
			doubts++
		}
		if doubts == 4 {
			return
		}
	}
	t.Error("the difference has not shown")
}
