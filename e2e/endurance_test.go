package e2e_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	endureFor  = flag.Duration("endure.for", 0, "how long a cluster is under load while everything about it changes; 0: the test is skipped")
	endureLoad = flag.Float64("endure.load", 0.1, "the load, as a share of the most that the cluster answers")
)

const (
	swarmSize  = 32              // callers, with one request at a time each
	swarmNames = 300             // services that they want
	flapEvery  = 5 * time.Second // how long the registry is up, and then down
)

// A swarm looks services up at the nodes to which a balancer sends requests, as
// quickly as they answer.
type swarm struct{ b *balancer }

// ask sends requests for some time, at a rate for each second, and returns how many
// were sent. With the rate 0, each caller sends its next request at once.
func (s swarm) ask(lasting time.Duration, rate float64) (asked int64) {
	ctx, cancel := context.WithTimeout(s.b.f.t.Context(), lasting)
	defer cancel()
	counts := make(chan int64)
	for range swarmSize {
		go func() { counts <- s.call(ctx, rate/swarmSize) }()
	}
	for range swarmSize {
		asked += <-counts
	}
	return asked
}

// call is one of the callers. One that is late sends its next requests at once.
func (s swarm) call(ctx context.Context, rate float64) (asked int64) {
	began := time.Now()
	for ctx.Err() == nil {
		if rate > 0 {
			due := began.Add(time.Duration(float64(asked) / rate * float64(time.Second)))
			if early := time.Until(due); early > 0 {
				<-time.After(early)
			}
		}
		i := rand.IntN(len(s.b.ready))
		ready := s.b.ready[i].Load()
		if ready == nil {
			continue
		}
		if err := s.look(i, fmt.Sprintf("s-%d", rand.IntN(swarmNames))); err != nil {
			s.b.fails(i, *ready, err)
		}
		asked++
	}
	return asked
}

func (s swarm) look(i int, service string) error {
	res, err := s.b.f.client.Get("http://" + s.b.f.sites[i].data + "/v1/services/" + service)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err != nil || res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %v", res.Status, body, err)
	}
	return nil
}

// unsettle changes services, reloads the configuration of all nodes, and lets the
// registry flap, until ctx ends.
func (f *fleet) unsettle(ctx context.Context) {
	change, reload, flap := time.NewTicker(50*time.Millisecond), time.NewTicker(3*time.Second), time.NewTicker(flapEvery)
	defer change.Stop()
	defer reload.Stop()
	defer flap.Stop()
	defer f.versions.down.Store(false)
	for {
		select {
		case <-change.C:
			f.versions.next(fmt.Sprintf("s-%d", rand.IntN(swarmNames)))
		case <-flap.C:
			f.versions.down.Store(!f.versions.down.Load())
		case <-reload.C:
			for _, s := range f.sites { // one that is being restarted does not answer
				_, _ = f.send(patience, http.MethodPost, s.admin+"/v1/config/reload", nil)
			}
		case <-ctx.Done():
			return
		}
	}
}

// roll restarts the nodes in turn, all but the first, until ctx ends.
func (f *fleet) roll(ctx context.Context, b *balancer) (restarts int) {
	for ctx.Err() == nil {
		i := 1 + restarts%(len(f.sites)-1)
		f.nodes[i].stop()
		f.restart(i)
		testkit.Eventually(f.t, "all nodes have the same under load", f.synced)
		testkit.Eventually(f.t, "the balancer sends it requests", func() error {
			if b.ready[i].Load() == nil {
				return fmt.Errorf("edge-%d is not ready", i+1)
			}
			return nil
		})
		restarts++
	}
	return restarts
}

// A cluster under load goes on while services change, the registry flaps, and nodes
// are reloaded and restarted. No request fails, and nothing grows.
func TestAClusterEnduresLoadAndChange(t *testing.T) {
	if *endureFor == 0 {
		t.Skip("it takes a processor for itself: `make integration` runs it for a short time, and `make endure` for FOR")
	}
	f := newFleet(t, outfit{nodes: 3, binary: shipped(t), drain: time.Second})
	b := newBalancer(f)
	defer func() {
		b.stop()
		b.wg.Wait()
	}()
	s := swarm{b}
	var all []object
	for n := range swarmNames {
		all = append(all, object{"name": fmt.Sprintf("s-%d", n)})
	}
	for _, site := range f.sites { // later the registry may be down
		if a, err := f.send(deadline, http.MethodPost, site.data+"/v1/lookup", object{"services": all}); err != nil || a.status != http.StatusOK {
			t.Fatal(a, err)
		}
	}
	most := float64(s.ask(2*time.Second, 0)) / 2

	ctx, cancel := context.WithTimeout(t.Context(), *endureFor)
	defer cancel()
	b.wg.Go(func() { f.unsettle(ctx) })
	asked := make(chan int64, 1)
	b.wg.Go(func() { asked <- s.ask(*endureFor, most**endureLoad) })
	var gauges []gauge
	b.wg.Go(func() {
		sample := time.NewTicker(*endureFor / 60)
		defer sample.Stop()
		for {
			select {
			case <-sample.C:
				if g, err := f.measureLive(0); err == nil {
					gauges = append(gauges, g)
				}
			case <-ctx.Done():
				return
			}
		}
	})
	restarts := f.roll(ctx, b)
	b.stop()
	b.wg.Wait()

	if list := b.failures(); len(list) > 0 {
		t.Errorf("%d requests failed; the first: %s", len(list), strings.Join(list[:min(5, len(list))], "\n"))
	}
	early, late := median(gauges[:len(gauges)/2]), median(gauges[len(gauges)/2:])
	const filling = 6 << 20 // Pebble's tables in memory and other bounded buffers; the process takes five times as much
	if late.resident > 1.1*early.resident+5*filling || late.heap > 1.1*early.heap+filling ||
		late.goroutines > 1.2*early.goroutines+50 || late.descriptors > 1.2*early.descriptors+20 {
		t.Errorf("edge-1 took %v in the first half, and %v in the second", early, late)
	}
	f.sameInTheEnd([]string{"s-0"})
	t.Logf("%d lookups at %.0f %% of %.0f a second, %d other requests, %d restarts; edge-1 took %v, and then %v",
		<-asked, 100**endureLoad, most, b.lookups.Load()+b.invalidations.Load(), restarts, early, late)
}

// measureLive lets a node collect its garbage first. A small heap may have four times as much garbage
// as live data, so its size otherwise tells more about the last collection than about a leak.
func (f *fleet) measureLive(i int) (gauge, error) {
	if _, err := f.send(deadline, http.MethodGet, f.sites[i].admin+"/debug/pprof/heap?gc=1", nil); err != nil {
		return gauge{}, err
	}
	return f.measure(i)
}

// median takes each figure by itself. A leak moves it, and a burst of work does not.
func median(all []gauge) gauge {
	of := func(figure func(gauge) float64) float64 {
		sorted := slices.SortedFunc(slices.Values(all), func(a, b gauge) int { return cmp.Compare(figure(a), figure(b)) })
		return figure(sorted[len(sorted)/2])
	}
	return gauge{
		goroutines:  of(func(g gauge) float64 { return g.goroutines }),
		resident:    of(func(g gauge) float64 { return g.resident }),
		heap:        of(func(g gauge) float64 { return g.heap }),
		descriptors: of(func(g gauge) float64 { return g.descriptors }),
	}
}
