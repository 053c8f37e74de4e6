package load

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// A modelDriver stands for the connections and the server, so that a whole test runs by a fake clock.
type modelDriver struct {
	callers []*caller
	answers func(c *caller, now time.Duration) time.Duration // when; never: it drops the connection
}

func (d *modelDriver) close() {}

func (d *modelDriver) run(ctx context.Context, start time.Time, _ time.Duration) error {
	var all sync.WaitGroup
	errs := make([]error, len(d.callers))
	for i, c := range d.callers {
		all.Go(func() { errs[i] = d.work(ctx, c, start) })
	}
	all.Wait()
	return errors.Join(errs...)
}

func (d *modelDriver) work(ctx context.Context, c *caller, start time.Time) (err error) {
	for err == nil {
		now := time.Since(start)
		if !c.schedule.take(c, now) {
			next := c.schedule.next(now)
			if next == never {
				break
			}
			err = retry.Sleep(ctx, next-now)
		} else if at := d.answers(c, now); at == never {
			c.fail(now, io.EOF)
		} else {
			err = retry.Sleep(ctx, at-now)
			c.receive(at, []byte(hit))
		}
	}
	return err
}

// measureModel runs a test of 12 s.
func measureModel(t *testing.T, rate float64, connections int, answers func(*caller, time.Duration) time.Duration) (r *Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		o := &Options{Rate: rate, Connections: connections, For: 12 * time.Second}
		threads, counters := o.callers([]*plan{testSchedule(t, o).plan})
		var err error
		if r, err = o.measure(t.Context(), threads[0], []driver{&modelDriver{threads[0], answers}}, counters); err != nil {
			t.Fatal(err)
		}
	})
	return r
}

// stalling returns a server that stands still for the end of every 4 s, and else answers in a millisecond.
func stalling(stall time.Duration) func(*caller, time.Duration) time.Duration {
	const cycle = 4 * time.Second
	return func(_ *caller, now time.Duration) time.Duration {
		if left := cycle - now%cycle; left <= stall {
			now += left
		}
		return now + time.Millisecond
	}
}

// A request that is due at any time in a stall waits for its rest. So with stalls of 3.2 s in 4 s, a share p
// of the requests takes at most 4p - 0.8 seconds, however few connections there are.
func TestKnownStallsGiveTheirPercentiles(t *testing.T) {
	for _, connections := range []int{10, 200} {
		r := measureModel(t, 50, connections, stalling(3200*time.Millisecond))
		for want, got := range map[float64]float64{1200: r.All.Latency.P50, 2800: r.All.Latency.P90, 3160: r.All.Latency.P99} {
			if math.Abs(got-want) > 20 || r.All.Count != 600 {
				t.Errorf("%d connections: %g ms of %d requests, want %g ms of 600", connections, got, r.All.Count, want)
			}
		}
		for i, want := range map[int]float64{1: 1200, 2: 2200} { // the first request of the stall is due at 0.8 s
			if p := r.Periods[i]; p.PerSecond != 0 || p.P50 != want || p.P99 != want {
				t.Errorf("%d connections: %+v, want a wait of %g ms", connections, p, want)
			}
		}
	}
}

func TestAServerThatStallsIsWorseWithAndWithoutARate(t *testing.T) {
	for rate, connections := range map[float64]int{0: 1, 50: 20} {
		before := measureModel(t, rate, connections, stalling(0))
		for stall, want := range map[time.Duration]string{0: "same", 1100 * time.Millisecond: "worse", 3200 * time.Millisecond: "worse"} {
			if v := Compare(before, measureModel(t, rate, connections, stalling(stall))); v[4].Change != want {
				t.Errorf("stalls of %s at a rate of %g: %+v, want %s", stall, rate, v, want)
			}
		}
	}
}

func TestDroppedRequestsCountWithTheTimeout(t *testing.T) {
	r := measureModel(t, 50, 1, func(c *caller, now time.Duration) time.Duration {
		if c.index%5 == 0 {
			return never
		}
		return now + time.Millisecond
	})
	if f := r.All; f.Count != 600 || f.Failed != 120 || f.PerSecond != 40 || f.Latency.P50 > 2 || f.Latency.P90 < 5000 || r.Periods[3].P99 < 5000 {
		t.Errorf("%+v", f)
	}
}
