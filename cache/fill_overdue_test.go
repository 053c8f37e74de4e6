package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func retrying(s registry.Source) cache.Registry {
	r := unwatched("r", s)
	r.Retries = 2
	return r
}

func TestEachClientOfASlowRegistryGetsItsAnswerForOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetDelay(3 * time.Second)
		c := open(t, nil, retrying(f))
		var clients sync.WaitGroup
		for i := range 100 {
			name := fmt.Sprint("n", i)
			f.Put(name, instance("a"))
			clients.Go(func() {
				if _, err := asked(c, name); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(70 * time.Millisecond)
		}
		if clients.Wait(); f.Calls("") > 101 {
			t.Errorf("%d calls for 100 names", f.Calls(""))
		}
	})
}

func TestALateAnswerIsKeptUnlessATimeoutIsSetOrItWasPurged(t *testing.T) {
	for _, row := range []struct {
		timeout      time.Duration
		purged, kept bool
	}{{kept: true}, {purged: true}, {timeout: 2 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			f.SetDelay(8 * time.Second)
			r := retrying(f)
			r.Timeout = row.timeout
			c := open(t, nil, r)
			if _, err := asked(c, "web"); !errors.Is(err, registry.ErrRegistryTimeout) {
				t.Errorf("%+v: %v", row, err)
			}
			if row.purged {
				invalidate(t, c, registry.ModeHard, web)
			}
			time.Sleep(4 * time.Second)
			if a, err := cached(c, "web"); (err == nil) != row.kept {
				t.Errorf("%+v: %s", row, describe(a, err))
			}
		})
	}
}

func TestOneLostCallIsRepeatedWhileItsClientWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := make(heldSource, 64)
		c := open(t, nil, retrying(s))
		go func() { <-s; (<-s).says("a") }()
		wantAnswer(t, c, query("web"), "a")
	})
}

func TestTheHardTimeoutDoesNotDelayTheStepToTheNextServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fakes, servers := []*registrytest.Fake{tagged(), tagged()}, outbound.NewServers(2)
		defer fakes[0].Hold()()
		c := open(t, nil, retrying(registry.SourceFunc(func(ctx context.Context, name string, _ *registry.Record) (rec *registry.Record, err error) {
			servers.Try(ctx, func(share context.Context, at int) bool {
				rec, err = fakes[at].Lookup(share, name, nil)
				return err == nil
			})
			return rec, err
		})))
		q := query("web")
		q.Timeout = 1100 * time.Millisecond
		wantAnswer(t, c, q, "a")
	})
}
