package registrytest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// checkPollsOfNames checks the dates of the first state, of a change, and of a sign
// of life.
func checkPollsOfNames(c *checker) {
	c.checkPolls(func(ctx context.Context, m *registry.AgeMeter, saw func(news bool, e registry.Evidence)) {
		_ = c.u.Source.(registry.Watcher).Watch(ctx, registry.Revision{}, []string{"web"}, func(ev registry.Event) {
			if e := m.Of(ev); ev.Kind != registry.EventUnreadable {
				saw(c.holds(ev.Record, instance(1, 8002)), e)
			}
		})
	})
}

// checkPollsOfList does the same for the list of names.
func checkPollsOfList(c *checker) {
	c.checkPolls(func(ctx context.Context, m *registry.AgeMeter, saw func(news bool, e registry.Evidence)) {
		_ = c.u.Source.(registry.ListWatcher).WatchList(ctx, func(names []string) { saw(slices.Contains(names, "db"), m.Take()) })
	})
}

// checkPolls runs a watch, which calls saw for all that it emits, and says whether that
// shows the change. A poll begins before its requests arrive, and ends after that. So
// a date from its end is later than the last request, however fast the upstream is.
func (c *checker) checkPolls(watch func(ctx context.Context, m *registry.AgeMeter, saw func(news bool, e registry.Evidence))) {
	c.put("web", instance(1, 8001))
	var emitted, sinceChange atomic.Int64
	saw := func(news bool, e registry.Evidence) {
		if last := c.u.LastRequest(); e.Asked.IsZero() || e.Asked.After(last) {
			c.Errorf("a poll claims that the upstream confirmed it after the last request came; see registry.Attest")
		}
		if emitted.Add(1); news || sinceChange.Load() > 0 {
			sinceChange.Add(1)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		call, m := registry.MeterAge(ctx)
		watch(call, m, saw)
	})
	state := func() string {
		return fmt.Sprintf("%d events, %d since the change", emitted.Load(), sinceChange.Load())
	}
	c.eventually("the first poll", func() bool { return emitted.Load() > 0 }, state)
	c.put("web", instance(1, 8002))
	c.put("db", instance(2, 5432))
	c.eventually("the change, and a sign of life after it", func() bool { return sinceChange.Load() > 1 }, state)
}
