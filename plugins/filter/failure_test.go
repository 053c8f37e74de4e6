package filter_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/registry"
)

// service returns a record with n instances. The module moody fails if n is odd.
func service(name string, n int) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: name}, Instances: sealed(n).Instances}
	rec.Seal(1)
	return rec
}

func TestFailuresNameTheirServiceAndVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		o := hostile("moody")
		o.OnFailure = "open"
		f, err := filter.New(o, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		call := func(name string, n int) { _ = f.Filter(&request{}, service(name, n), &registry.Selection{All: true}) }
		call("billing", 3)
		call("billing", 3)
		call("web", 2)
		first := f.Status()
		if want := "(service billing; hostile 0.0.1, sha256 " + first.SHA256[:12]; first.State != registry.PluginFailing || !strings.Contains(first.Problem(), want) || first.Unfiltered != 2 {
			t.Errorf("after a call that succeeded: %+v\nwant %s", first, want)
		}
		if time.Sleep(time.Minute); f.Status().State != registry.PluginOK {
			t.Error("it is failing a minute after its last failure")
		}
		if err := f.Reload(hostile("trap-divide")); err != nil {
			t.Fatal(err)
		}
		call("billing", 3)
		s := f.Status()
		if r := s.RecentFailures; len(r) != 2 || r[0].SHA256 != s.SHA256 || r[1].SHA256 != first.SHA256 || r[1].Count != 2 || s.Unfiltered != 2 {
			t.Errorf("after a failure of the next version, which fails closed: %+v", s)
		}
		if time.Sleep(time.Hour); f.Status().State != registry.PluginFailing {
			t.Error("it is ok although no call has worked since its failure")
		}
		if first.Running != (registry.PluginCounts{Calls: 3, Failed: 2, Own: 2, Unfiltered: 2}) || s.Running != (registry.PluginCounts{Calls: 1, Failed: 1, Own: 1}) {
			t.Errorf("the first version counts %+v, and the next %+v", first.Running, s.Running)
		}
		for sha256, answers := range map[string]string{first.SHA256: "unfiltered", s.SHA256: "refused"} {
			if want := fmt.Sprintf(`service=billing registry=r version="hostile 0.0.1, sha256 %.12s" answers=%s`, sha256, answers); strings.Count(log.String(), want) != 1 {
				t.Errorf("the log has\n%swant once %s", &log, want)
			}
		}
	})
}

func TestFailuresForManyServicesFillNeitherLogNorStatus(t *testing.T) {
	var log strings.Builder
	f, err := filter.New(hostile("moody"), slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for n := range 30 {
		for _, rec := range []*registry.Record{service(fmt.Sprint("odd-", n), 1), service("web", 2), service("web", 2)} {
			_ = f.Filter(&request{}, rec, &registry.Selection{All: true})
		}
	}
	if r, lines := f.Status().RecentFailures, strings.Count(log.String(), "\n"); len(r) != 20 || r[0].Service != "odd-29" || lines != 21 {
		t.Errorf("%d lines in the log, and in the status %+v", lines, r)
	}
}

func TestAPanicThatNeedsMoreFuelIsATrapEachTime(t *testing.T) {
	o := hostile("trap-late")
	o.Pool = 1
	f := newFilter(t, o)
	for range 3 {
		_ = f.Filter(&request{}, service("web", 2), &registry.Selection{All: true})
	}
	if s := f.Status(); s.Failures["trap"] != 3 || s.Calls != 3 {
		t.Errorf("%d calls have failed as %v", s.Calls, s.Failures)
	}
}
