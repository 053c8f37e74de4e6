package breaker_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/internal/breaker"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

var (
	errFailed = errors.New("failed")
	unreached = &registry.UpstreamError{Err: errFailed}
)

// observed is a breaker that backs off from 1 s to 8 s, with the list of its
// callbacks so far.
type observed struct {
	*breaker.Breaker
	events []string
}

func newObserved() *observed {
	o := &observed{}
	o.Breaker = breaker.New(breaker.Options{
		Backoff:   retry.Backoff{Min: time.Second, Max: 8 * time.Second},
		OnChange:  func(bool) { o.events = append(o.events, string(o.Status().State)) },
		OnFailing: func() { o.events = append(o.events, "failing") },
	})
	return o
}

// failUntilOpen fails calls for different names at the time 0, and returns how
// many it took, or 0 if a hundred were not enough.
func (o *observed) failUntilOpen(err *registry.UpstreamError) int {
	for n := 1; n <= 100; n++ {
		if o.Done(0, fmt.Sprint(n), err); o.IsOpen() {
			return n
		}
	}
	return 0
}

func TestHowManyFailuresOpenTheBreaker(t *testing.T) {
	for _, row := range []struct {
		err  registry.UpstreamError
		want int
	}{
		{registry.UpstreamError{}, 5},
		{registry.UpstreamError{Status: 503}, 5},
		{registry.UpstreamError{Status: 403}, 5},
		{registry.UpstreamError{Status: 500, Timeout: true}, 5},
		{registry.UpstreamError{Status: 500}, 20},
		{registry.UpstreamError{NameOnly: true}, 0},
		{registry.UpstreamError{Harmless: true}, 0},
	} {
		row.err.Err = errFailed
		if got := newObserved().failUntilOpen(&row.err); got != row.want {
			t.Errorf("%+v opens it after %d calls, want %d", row.err, got, row.want)
		}
	}
}

func TestOneNameDoesNotOpenTheBreaker(t *testing.T) {
	b := newObserved()
	for range 100 {
		b.Done(0, "web", unreached)
	}
	if s := b.Status(); b.IsOpen() || s.Streak.Failures != 100 || s.Streak.LastName != "web" {
		t.Errorf("%+v", s)
	}
}

func TestHalfOfTheCallsInTheWindowOpenTheBreaker(t *testing.T) {
	for pause, want := range map[time.Duration]bool{time.Second: true, 2 * time.Second: false} {
		b := newObserved()
		for i := range time.Duration(10) {
			b.Done(i*pause, "works", nil)
			b.Done(i*pause, i.String(), unreached)
		}
		if b.IsOpen() != want {
			t.Errorf("with a failure every %s, open is %t", pause, !want)
		}
	}
}

func TestAnOpenBreakerAllowsOneProbeAtATimeAndBacksOff(t *testing.T) {
	b := newObserved()
	b.failUntilOpen(unreached)
	now := time.Duration(0)
	for _, pause := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 8 * time.Second} {
		if ok, in := b.Allow(now); ok || in != pause || b.RetryIn(now) != pause {
			t.Fatalf("at %s: Allow = %t, %s; want a pause of %s", now, ok, in, pause)
		}
		now += pause
		if in := b.RetryIn(now); in != time.Millisecond {
			t.Fatalf("at %s: the probe is due in %s", now, in)
		}
		first, _ := b.Allow(now)
		second, _ := b.Allow(now + 7*time.Second)
		if state := b.Status().State; !first || second || state != breaker.HalfOpen {
			t.Fatalf("at %s: probes allowed: %t, %t; the breaker is %s", now, first, second, state)
		}
		b.Done(now, "", unreached)
	}
	b.Alive(now)
	if want := []string{"failing", "open", "closed"}; !slices.Equal(b.events, want) || b.ClosedAt() != now {
		t.Errorf("events %v, closed at %s; want %v at %s", b.events, b.ClosedAt(), want, now)
	}
	if b.failUntilOpen(unreached) != 5 || b.RetryIn(0) != time.Second {
		t.Errorf("the next outage does not begin anew: %+v", b.Status())
	}
}

func TestAConfirmedStreakIsSilentUntilASuccess(t *testing.T) {
	b := newObserved()
	for i, step := range []struct {
		do     func()
		silent bool
	}{
		{b.ConfirmStreak, false},
		{func() { b.Done(0, "web", unreached) }, false},
		{b.ConfirmStreak, true},
		{func() { b.Done(0, "web", nil) }, false},
	} {
		step.do()
		if s := b.Status(); s.Silent() != step.silent {
			t.Errorf("step %d: silent is %t", i, !step.silent)
		}
	}
}

func TestCountedFailuresMeanDownUntilTheyAreExcused(t *testing.T) {
	b := newObserved()
	for range 30 {
		b.CountCall()
		b.CountFailure(unreached)
	}
	if s := b.Status(); !s.Down() || s.Silent() || s.Calls != 30 {
		t.Errorf("after failures: %+v", s)
	}
	b.ExcuseFailures()
	if s := b.Status(); s.Down() || s.Failures != 30 {
		t.Errorf("after the excuse: %+v", s)
	}
}

func TestASuccessorInheritsTheOutage(t *testing.T) {
	old, b := newObserved(), newObserved()
	old.failUntilOpen(&registry.UpstreamError{Err: errFailed, RetryAfter: time.Minute})
	b.Inherit(old.Breaker)
	if b.Status() != old.Status() || b.RetryIn(0) != time.Minute {
		t.Errorf("%+v, want %+v with a probe in a minute", b.Status(), old.Status())
	}
}
