package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A balancer is a load balancer. It sends requests only to nodes that report
// themselves as ready, and never repeats a request at another node.
type balancer struct {
	f     *fleet
	ready []atomic.Pointer[time.Time] // when each node was last asked, if it said yes; otherwise nil
	wg    sync.WaitGroup
	stop  context.CancelFunc

	lookups, invalidations atomic.Int64
	mu                     sync.Mutex // protects failed
	failed                 []string
}

const askReady = 100 * time.Millisecond

func newBalancer(f *fleet) *balancer {
	ctx, cancel := context.WithCancel(f.t.Context())
	b := &balancer{f: f, ready: make([]atomic.Pointer[time.Time], len(f.sites)), stop: cancel}
	for i := range f.sites {
		b.ready[i].Store(new(time.Now()))
		b.wg.Go(func() { b.watch(ctx, i) })
	}
	for caller := range 4 {
		b.wg.Go(func() { b.call(ctx, caller) })
	}
	return b
}

// watch asks a node again and again whether it is ready.
func (b *balancer) watch(ctx context.Context, i int) {
	pace := time.NewTicker(askReady)
	defer pace.Stop()
	for {
		asked := new(time.Now())
		if a, err := b.f.send(patience, http.MethodGet, b.f.sites[i].data+"/readyz", nil); err != nil || a.status != http.StatusOK {
			asked = nil
		}
		b.ready[i].Store(asked)
		select {
		case <-pace.C:
		case <-ctx.Done():
			return
		}
	}
}

// call sends one request after the other to nodes that are ready. One in ten is
// an invalidation, which a majority must confirm.
func (b *balancer) call(ctx context.Context, caller int) {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		<-pace.C
		i := rand.IntN(len(b.ready))
		ready := b.ready[i].Load()
		if ready == nil {
			continue
		}
		service := fmt.Sprintf("s-%d", rand.IntN(8))
		var err error
		if n%10 == 0 {
			_, err = b.f.invalidate(i, service, "verify", "quorum", deadline)
			b.invalidations.Add(1)
		} else {
			_, _, err = b.f.lookup(i, service, deadline)
			b.lookups.Add(1)
		}
		if err != nil {
			b.fails(i, *ready, fmt.Errorf("caller %d, request %d: %w", caller, n, err))
		}
	}
}

// fails notes that node i failed a request. A node promises to listen for the time of
// its drain after it said that it is ready. If a busy machine held the balancer up for
// longer, a connection that fails is not the node's fault.
func (b *balancer) fails(i int, ready time.Time, err error) {
	if _, unanswered := errors.AsType[*url.Error](err); unanswered && !errors.Is(err, context.DeadlineExceeded) && time.Since(ready) > b.f.drain {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failed = append(b.failed, fmt.Sprintf("%s edge-%d: %v", time.Now().Format(time.StampMilli), i+1, err))
}

func (b *balancer) failures() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed
}

// All nodes of a cluster are restarted, one after the other, behind a load
// balancer that respects /readyz. No request may fail.
func TestARollingRestartFailsNoRequest(t *testing.T) {
	t.Parallel()
	f := newFleet(t, outfit{nodes: 3, binary: program, drain: 2 * time.Second})
	b := newBalancer(f)
	defer func() {
		b.stop()
		b.wg.Wait()
	}()
	goesOn := func() {
		t.Helper()
		more := b.lookups.Load() + 50
		testkit.Eventually(t, "requests go on", func() error {
			if got := b.lookups.Load(); got < more {
				return fmt.Errorf("%d lookups", got)
			}
			return nil
		})
	}
	goesOn()
	for i := range f.sites {
		f.nodes[i].stop()
		goesOn()
		f.restart(i)
		testkit.Eventually(t, "all nodes have the same under load", f.synced)
		testkit.Eventually(t, "the balancer sends it requests", func() error {
			if b.ready[i].Load() == nil {
				return fmt.Errorf("edge-%d is not ready", i+1)
			}
			return nil
		})
		goesOn()
		if list := b.failures(); len(list) > 0 {
			t.Fatalf("restart of edge-%d: %d requests failed; the first: %s", i+1, len(list), list[0])
		}
	}
	b.stop()
	b.wg.Wait()
	if list := b.failures(); len(list) > 0 {
		t.Errorf("%d requests failed; the first: %s", len(list), list[0])
	}
	f.sameInTheEnd([]string{"s-0"})
	t.Logf("3 restarts under %d lookups and %d invalidations, none failed", b.lookups.Load(), b.invalidations.Load())
}
