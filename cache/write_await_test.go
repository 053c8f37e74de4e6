package cache_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// A cutCluster confirms no invalidation while it is cut.
type cutCluster struct {
	*mate
	without registry.Confirmation
	cut     atomic.Bool
}

func (c *cutCluster) Confirmation(*registry.Invalidation) registry.Confirmation {
	if c.cut.Load() {
		return c.without
	}
	return registry.Confirmation{Members: 3, Confirmed: []string{"a", "b"}, Pending: []string{"c"}}
}

func (c *cutCluster) Await(ctx context.Context, inv *registry.Invalidation, _ registry.Level) (registry.Confirmation, error) {
	if c.cut.Load() {
		<-ctx.Done()
	}
	return c.Confirmation(inv), ctx.Err()
}

func TestANodeThatIsCutOffWaitsWithOneWrite(t *testing.T) {
	for name, without := range map[string]registry.Confirmation{
		"member": {Members: 3, Confirmed: []string{"a"}, Pending: []string{"b", "c"}},
		"leaf":   {Members: 1, Confirmed: []string{"a"}, Pending: []string{registry.PendingMembers}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := &cutCluster{mate: newCrew(t, false, alike).mates[0], without: without}
				c := open(t, func(o *cache.Options) { o.Members = cluster }, cluster.reg)
				write := func(timeout, wantWait time.Duration, want error) {
					t.Helper()
					inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{web}}
					if err := c.Invalidate(t.Context(), inv); err != nil {
						t.Fatal(err)
					}
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					defer cancel()
					began := time.Now()
					if _, err := c.AwaitWrite(ctx, inv.ID()); !errors.Is(err, want) || time.Since(began) != wantWait {
						t.Errorf("%v after %s, want %v after %s", err, time.Since(began), want, wantWait)
					}
				}
				for range 2 {
					cluster.cut.Store(true)
					write(time.Second, time.Second, context.DeadlineExceeded) // an impatient client proves nothing
					write(6*time.Second, 6*time.Second, context.DeadlineExceeded)
					for range 3 {
						write(6*time.Second, 0, context.DeadlineExceeded)
						time.Sleep(50 * time.Minute)
					}
					cluster.cut.Store(false)
					write(6*time.Second, 0, nil)
				}
			})
		})
	}
}
