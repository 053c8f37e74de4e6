package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// besideEvery is the time between two requests that are sent beside a load.
const besideEvery = 2 * time.Millisecond

// hostileClients is how many clients keep a hostile filter looping. They fill its pool on two cores.
const hostileClients = 8

// hostileHit compares two rates of lookups through a filter: beside clients whose header
// sends another filter into an endless loop, and alone. No breaker opens for such requests.
func hostileHit(ctx context.Context, b *bench) (result, error) {
	module, manifest, err := b.zoneFilter(ctx, "c")
	if err != nil {
		return result{}, err
	}
	hostile := filepath.Join(b.root, "plugins", "testdata", "hostile")
	n, config, err := b.configureFiltered("hostile", fmt.Sprintf(`filters:
  - {name: zone, plugin: %q, manifest: %q, services: [%s]}
  - {name: loop, plugin: %q, manifest: %q, services: [%s-*], may: [drop, rewrite], on_failure: open}`,
		module, manifest, name, filepath.Join(hostile, "touchy.wasm"), filepath.Join(hostile, "touchy.yaml"), name))
	if err != nil {
		return result{}, err
	}
	// The node has no zone, because the hostile filter would also fail for eu-1b, and its breaker would open.
	if _, err := b.exec(ctx, n, config, "/v1/services/"+name); err != nil {
		return result{}, err
	}
	url := n.service(name + "-2")
	hits, asked := b.wrk(n.service(name)), new(atomic.Int64)
	r, err := b.versus(ctx, contender{"beside a hostile filter", flooded(hits, asked, url)}, contender{"alone", hits})
	if err == nil && asked.Load() == 0 {
		err = errors.New("no request has made the hostile filter loop")
	}
	r.note = fmt.Sprintf("%d clients have made the hostile one loop %d times", hostileClients, asked.Load())
	return r, err
}

// flooded returns a load during which clients make the filter of a URL loop. It waits for
// their last answers, so that the next load runs alone.
func flooded(load func(context.Context) (sample, error), asked *atomic.Int64, url string) func(context.Context) (sample, error) {
	return func(ctx context.Context) (sample, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return sample{}, err
		}
		req.Header.Set("X-Mood", "loop")
		var over atomic.Bool
		var clients sync.WaitGroup
		defer clients.Wait()
		defer over.Store(true)
		for range hostileClients {
			clients.Go(func() {
				for !over.Load() {
					began := time.Now()
					res, err := http.DefaultClient.Do(req.Clone(ctx))
					if err != nil {
						return
					}
					if _ = res.Body.Close(); time.Since(began) >= time.Second {
						asked.Add(1)
					}
				}
			})
		}
		return load(ctx)
	}
}

// beside returns a load during which the URLs are requested in turn.
func beside(load func(context.Context) (sample, error), asked *atomic.Int64, urls ...string) func(context.Context) (sample, error) {
	return func(ctx context.Context) (sample, error) {
		ctx, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		go func() {
			defer close(done)
			ask(ctx, urls, asked)
		}()
		s, err := load(ctx)
		cancel()
		<-done
		return s, err
	}
}

// ask requests the URLs in turn until ctx ends.
func ask(ctx context.Context, urls []string, asked *atomic.Int64) {
	tick := time.NewTicker(besideEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if res, err := http.Get(urls[int(asked.Load())%len(urls)]); err == nil {
			_ = res.Body.Close()
			asked.Add(1)
		}
	}
}
