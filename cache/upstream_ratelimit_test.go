package cache_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A from is a request from the client with this address.
type from string

func (f from) ClientIP() netip.Addr       { return netip.MustParseAddr(string(f)) }
func (from) ClientToken() string          { return "" }
func (from) ClientZone() string           { return "" }
func (from) Header(string) (string, bool) { return "", false }
func (from) Query(string) (string, bool)  { return "", false }

func queryFrom(client, name string) *registry.Query {
	q := query(name)
	q.Attrs = from(client)
	return q
}

func limited(s registry.Source, perSecond float64) cache.Registry {
	r := unwatched("r", s)
	r.Rate, r.Retries = perSecond, 2
	return r
}

// flood asks for invented names until the test ends, as many at the same time
// as 40 connections do that each send a batch.
func flood(t *testing.T, c *cache.Cache, client func(i int) string) (stop func()) {
	if testkit.Race { // so many timers crash the detector on two threads, see CONTRIBUTING.md
		before := runtime.GOMAXPROCS(1)
		t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	}
	ctx, cancel := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	var invented atomic.Int64
	for i := range 40 * 32 {
		asking.Go(func() {
			for ctx.Err() == nil {
				if _, err := c.Lookup(ctx, queryFrom(client(i), fmt.Sprint("invented-", invented.Add(1)))); errors.Is(err, registry.ErrRateLimited) {
					time.Sleep(time.Second) // a refusal takes no time on the fake clock
				}
			}
		})
	}
	return func() {
		cancel()
		asking.Wait()
	}
}

func TestAClientWhoInventsNamesTakesNobodysShareOfTheRate(t *testing.T) {
	for _, row := range []struct{ what, flood, other string }{
		{"IPv4", "192.0.2.%d", "198.51.100.7"},
		{"IPv6", "2001:db8::%x", "2001:db8:0:1::1"},
	} {
		t.Run(row.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := registrytest.NewFake("r")
				for i := range 100 {
					f.Put(fmt.Sprint("real-", i), instance("a"))
				}
				f.SetDelay(time.Millisecond)
				c := open(t, nil, limited(f, 200))
				stop := flood(t, c, func(i int) string {
					if row.what == "IPv6" {
						return fmt.Sprintf(row.flood, i) // all in one network
					}
					return fmt.Sprintf(row.flood, 1)
				})
				time.Sleep(5 * time.Second) // until the queue is full
				for i := range 100 {
					began := time.Now()
					if _, err := c.Lookup(t.Context(), queryFrom(row.other, fmt.Sprint("real-", i))); err != nil {
						t.Fatalf("lookup %d: %v", i, err)
					}
					if took := time.Since(began); took > 20*time.Millisecond { // on the fake clock: the turns of two clients, and the call
						t.Errorf("lookup %d took %v", i, took)
					}
				}
				if s := c.Registries()[0]; s.Failures != 0 || s.State != "up" || s.Breaker != "closed" {
					t.Errorf("our own queue is held against the registry: %+v", s)
				}
				if c.Stats().Late == 0 {
					t.Error("nobody was refused")
				}
				stop()
			})
		})
	}
}

func TestACallThatWouldComeTooLateIsRefusedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		c := open(t, nil, limited(f, 1))
		var asking sync.WaitGroup
		for i := range 5 { // the first goes at once, and the others wait for up to 4 s
			asking.Go(func() {
				q := queryFrom("192.0.2.1", fmt.Sprint("n", i))
				q.Timeout = 10 * time.Second
				if _, err := c.Lookup(t.Context(), q); !errors.Is(err, registry.ErrNotFound) {
					t.Errorf("lookup within the rate: %v", err)
				}
			})
			synctest.Wait()
		}
		began := time.Now()
		q := queryFrom("192.0.2.1", "too-many")
		q.Timeout = 4500 * time.Millisecond
		_, err := c.Lookup(t.Context(), q)
		if !errors.Is(err, registry.ErrRateLimited) || time.Since(began) > 0 {
			t.Errorf("%v after %v, want ErrRateLimited at once", err, time.Since(began))
		}
		if e, ok := errors.AsType[*registry.LookupError](err); !ok || e.RetryAfter != 5*time.Second || !strings.Contains(err.Error(), "at a rate of 1 a second") || !strings.Contains(err.Error(), "Raise rate") {
			t.Errorf("%v, retry after %v", err, e.RetryAfter)
		}
		// The next turn is that of another client.
		if _, err := c.Lookup(t.Context(), queryFrom("192.0.2.2", "other")); !errors.Is(err, registry.ErrNotFound) || time.Since(began) > 2*time.Second {
			t.Errorf("another client: %v after %v", err, time.Since(began))
		}
		asking.Wait()
	})
}

func TestACallHasItsWholeTimeoutHoweverLongItWaitedForItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.SetDelay(1900 * time.Millisecond)
		c := open(t, nil, limited(f, 1))
		for i := range 8 {
			go c.Lookup(t.Context(), queryFrom("192.0.2.1", fmt.Sprint("n", i)))
		}
		time.Sleep(time.Minute)
		if s := c.Registries()[0]; s.Failures != 0 || s.Calls < 5 {
			t.Errorf("%d of %d calls failed, all of which were answered in time", s.Failures, s.Calls)
		}
	})
}

func TestAFetchThatAnotherClientWaitsForTooComesInHisTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, limited(f, 10))
		for i := range 40 {
			go c.Lookup(t.Context(), queryFrom("192.0.2.1", fmt.Sprint("n", i)))
		}
		synctest.Wait()
		go c.Lookup(t.Context(), queryFrom("192.0.2.1", "web")) // the last of many names
		synctest.Wait()
		began := time.Now()
		if _, err := c.Lookup(t.Context(), queryFrom("192.0.2.2", "web")); err != nil || time.Since(began) > 200*time.Millisecond {
			t.Errorf("%v after %v, want the next turn but one at most", err, time.Since(began))
		}
		if got := f.Calls("web"); got != 1 {
			t.Errorf("%d calls for one name", got)
		}
		time.Sleep(5 * time.Second) // until the lookups above have ended
	})
}

func TestTheNodesOwnCallsAndThoseOfManyClientsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		for i := range 200 {
			f.Put(fmt.Sprint("own-", i), instance("a"))
		}
		c := open(t, nil, limited(f, 100))
		stop := flood(t, c, func(i int) string { return fmt.Sprintf("192.0.%d.%d", 2+i/250, i%250) })
		time.Sleep(5 * time.Second) // until the queue is full
		before := f.Calls("")
		began := time.Now()
		report, err := c.Refresh(t.Context(), []registry.Selector{{Prefix: "own-"}})
		if err != nil || len(report.Services) != 200 || report.Running {
			t.Fatalf("%d services, %v", len(report.Services), err)
		}
		for _, s := range report.Services {
			if s.Result == "failed" {
				t.Fatalf("%+v", s)
			}
		}
		if took := time.Since(began); took > 5*time.Second { // on the fake clock: clients get half of the rate
			t.Errorf("200 refreshes took %v beside a thousand clients", took)
		}
		if clients := f.Calls("") - before - 200; clients < 150 {
			t.Errorf("%d calls for clients meanwhile", clients)
		}
		stop()
	})
}

func TestWhatCallsNobodyHasNoRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps.Local = true
		c := open(t, nil, limited(f, 1))
		began := time.Now()
		for i := range 1000 {
			if _, err := c.Lookup(t.Context(), query(fmt.Sprint("n", i))); !errors.Is(err, registry.ErrNotFound) {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("1000 lookups waited %v", took)
		}
	})
}

// In this registry, concurrent lookups share a call for the whole list, and
// only one of them makes it.
func TestALookupThatSharesACallTakesNothingOffTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookups atomic.Int64
		shares := registry.SourceFunc(func(ctx context.Context, _ string, _ *registry.Record) (*registry.Record, error) {
			if lookups.Add(1)%100 != 1 {
				registry.Spare(ctx)
			}
			return nil, registry.ErrNotFound
		})
		c := open(t, nil, limited(shares, 10))
		began := time.Now()
		for i := range 2000 {
			if _, err := c.Lookup(t.Context(), query(fmt.Sprint("n", i))); !errors.Is(err, registry.ErrNotFound) {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took < 900*time.Millisecond || took > 2*time.Second { // 20 calls, of which 10 are made at once
			t.Errorf("20 calls took %v at a rate of 10 a second", took)
		}
	})
}
