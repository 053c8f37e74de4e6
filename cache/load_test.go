package cache_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestWarmStartLoadsInParallelAndReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		for i := range 64 {
			f.Put(fmt.Sprintf("n%02d", i), instance("a"))
		}
		f.SetDelay(100 * time.Millisecond)
		r := unwatched("r", f)
		r.WarmAll, r.Warm = true, []string{"missing"}
		c := open(t, nil, r)
		synctest.Wait()
		if ready, _ := c.Ready(); ready {
			t.Error("ready before the first load ended")
		}
		time.Sleep(700 * time.Millisecond)
		synctest.Wait()
		ready, _ := c.Ready()
		report, ok := c.Report()
		if !ready || !ok || report.Running || len(report.Services) != 65 {
			t.Fatalf("ready=%t after the load, report %t running=%t with %d services, want 65", ready, ok, report.Running, len(report.Services))
		}
		if got := report.Services[0]; got.Name != "missing" || got.Result != "absent" {
			t.Errorf("first row %+v, want missing: absent", got)
		}
		if a, err := c.Lookup(t.Context(), query("n63")); err != nil || !a.Hit {
			t.Errorf("a warm name: hit=%t, %v", a.Hit, err)
		}
	})
}

func TestSourceSaysHowManyNamesAreLoadedAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		f.Caps.Parallel = 64
		for i := range 64 {
			f.Put(fmt.Sprintf("n%02d", i), instance("a"))
		}
		f.SetDelay(100 * time.Millisecond)
		r := unwatched("r", f)
		r.WarmAll = true
		c := open(t, nil, r)
		time.Sleep(250 * time.Millisecond) // for the list, and then for all names at once
		synctest.Wait()
		if ready, _ := c.Ready(); !ready {
			t.Error("the load has not ended")
		}
	})
}

func TestNodeStartsBeforeItsRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.SetError(errors.New("not up yet"))
		r := unwatched("r", f)
		r.WarmAll = true
		c := open(t, func(o *cache.Options) { o.ReadyAfter, o.TTL = 30*time.Second, time.Hour }, r)
		time.Sleep(31 * time.Second)
		if ready, degraded := c.Ready(); !ready || len(degraded) == 0 {
			t.Errorf("ready=%t degraded=%v after ready_after, want ready and degraded", ready, degraded)
		}
		f.SetError(nil)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if a, err := c.Lookup(t.Context(), query("web")); err != nil || !a.Hit {
			t.Errorf("after the registry came up: hit=%t, %v; want it loaded", a.Hit, err)
		}
	})
}

func TestRegistryThatIsDownHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		down, up := registrytest.NewFake("down"), fill(registrytest.NewFake("up"))
		down.SetError(errors.New("not up yet"))
		first, second := unwatched("down", down), unwatched("up", up)
		first.WarmAll, second.WarmAll = true, true
		c := open(t, nil, first, second)
		time.Sleep(5 * time.Second)
		if report, _ := c.Report(); len(report.Services) == 0 {
			t.Error("nothing is loaded while the first registry is down")
		}
		if err := c.Reload([]cache.Registry{second}, cache.Defaults()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if ready, _ := c.Ready(); !ready {
			t.Error("the load waits for a registry that is gone from the configuration")
		}
	})
}

func TestRefreshKeepsTheLastGoodAndReportsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		for _, n := range []string{"same", "changed", "gone"} {
			f.Put(n, instance("a"))
		}
		c := open(t, nil, unwatched("r", f))
		for _, n := range []string{"same", "changed", "gone"} {
			c.Lookup(t.Context(), query(n))
		}
		f.Put("changed", instance("b"))
		f.Vanish("gone")
		report, err := c.Refresh(t.Context(), []registry.Selector{{All: true}})
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, s := range report.Services {
			got[s.Name] = s.Result
		}
		if fmt.Sprint(got) != "map[changed:changed gone:kept same:unchanged]" {
			t.Errorf("report = %v", got)
		}
		f.SetError(errors.New("down"))
		report, err = c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Name: "same"}}})
		if err != nil || len(report.Services) != 1 || report.Services[0].Result != "failed" || report.Services[0].Error == "" {
			t.Errorf("report = %+v, %v; want same: failed, and why", report.Services, err)
		}
		if a, err := c.Lookup(t.Context(), query("same")); err != nil || ids(a) != "a" {
			t.Errorf("after a failed refresh: %s, %v", ids(a), err)
		}
	})
}

func TestARefreshDoesNotWaitForTheBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := registrytest.NewFake("r")
		c := open(t, nil, unwatched("r", f))
		f.SetError(errRefused)
		for i := range 8 {
			f.Put(fmt.Sprint(i), instance("a"))
			c.Lookup(t.Context(), query(fmt.Sprint(i)))
		}
		f.SetError(nil)
		time.Sleep(time.Millisecond)
		report, err := c.Refresh(t.Context(), []registry.Selector{{All: true}})
		if err != nil || len(report.Services) != 8 {
			t.Fatalf("%+v, %v; want eight names", report, err)
		}
		for _, s := range report.Services {
			if s.Result == "failed" {
				t.Errorf("%s: %s", s.Name, s.Error)
			}
		}
	})
}

func TestRefreshesOfDifferentServicesQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		f.Put("api", instance("x"))
		f.SetDelay(time.Second)
		stuck := registrytest.NewFake("stuck") // the first load of this registry never ends
		stuck.SetError(errors.New("down"))
		never := unwatched("stuck", stuck)
		never.WarmAll, never.Services = true, []string{"stuck-*"}
		c := open(t, nil, unwatched("r", f), never)
		refresh := func(name string, within time.Duration) registry.Report {
			ctx, cancel := context.WithTimeout(t.Context(), within)
			defer cancel()
			r, err := c.Refresh(ctx, []registry.Selector{{Key: registry.Key{Name: name}}})
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		if r := refresh("web", 100*time.Millisecond); !r.Running {
			t.Errorf("a refresh that had no time: %+v, want it running", r)
		}
		r := refresh("api", 10*time.Second)
		if r.Running || len(r.Services) != 1 || r.Services[0].Name != "api" {
			t.Errorf("report of api = %+v", r)
		}
		if f.Calls("web") != 1 || f.Calls("api") != 1 {
			t.Errorf("calls: web %d, api %d; want 1 each", f.Calls("web"), f.Calls("api"))
		}
	})
}

// An endlessPoll is a source whose first poll does not end.
type endlessPoll struct{ *registrytest.Fake }

func (endlessPoll) Polls() bool { return true }

func (endlessPoll) Watch(ctx context.Context, _ registry.Revision, _ []string, _ func(registry.Event)) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestTheFirstLoadDoesNotWaitForTheWatchOfAReplacedRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := func() *registrytest.Fake {
			f := registrytest.NewFake("r")
			f.Caps.Watch, f.Caps.WatchAll = true, true
			f.Put("a", instance("a"))
			f.SetDelay(10 * time.Millisecond) // so that the watch begins before the list has come
			return f
		}
		r := watched("r", source())
		r.Source, r.WarmAll = endlessPoll{source()}, true
		c := open(t, nil, r)
		time.Sleep(200 * time.Millisecond)
		if c.Loaded() {
			t.Fatal("the load has not waited for the first poll")
		}
		r.Source, r.Scope = source(), "other"
		if err := c.Replace(r); err != nil {
			t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
		if !c.Loaded() {
			t.Error("the load still waits")
		}
	})
}
