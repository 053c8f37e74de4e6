package health_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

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
		{registry.UpstreamError{Status: 429, RetryAfter: s}, 5},
		{registry.UpstreamError{Status: 429, RetryAfter: time.Minute}, 1},
		{registry.UpstreamError{NameOnly: true}, 0},
		{registry.UpstreamError{Harmless: true}, 0},
	} {
		row.err.Err = errFailed
		if got := newSource().failUntilOpen(&row.err); got != row.want {
			t.Errorf("%+v opens it after %d calls, want %d", row.err, got, row.want)
		}
	}
}

func TestOneNameDoesNotOpenTheBreaker(t *testing.T) {
	src := newSource()
	for range 100 {
		src.call("web", unreached)
	}
	if st := src.Status(src.now); src.Open() || st.Failures != 100 {
		t.Errorf("%+v", st)
	}
}

func TestHalfOfTheCallsInTheWindowOpenTheBreaker(t *testing.T) {
	for pause, want := range map[time.Duration]bool{s: true, 2 * s: false} {
		src := newSource()
		for range 10 {
			src.now += pause
			src.call("works", nil)
			src.call(src.now.String(), unreached)
		}
		if src.Open() != want {
			t.Errorf("with a failure every %s, open is %t", pause, !want)
		}
	}
}

func TestAnOpenBreakerAllowsOneTurnAtATimeAndBacksOff(t *testing.T) {
	src := newSource()
	src.failUntilOpen(unreached)
	for _, pause := range []time.Duration{s, 2 * s, 4 * s, 8 * s, 8 * s} {
		if in := src.TurnIn(src.now); src.TakeTurn(src.now) || in != pause {
			t.Fatalf("at %s: the turn is in %s, want a pause of %s", src.now, in, pause)
		}
		src.now += pause / 2
		src.Observe(src.now, health.Call{Name: "web", Err: unreached, Try: true}) // it changes no pause
		src.now += pause / 2
		first, second := src.TakeTurn(src.now), src.TakeTurn(src.now+7*s)
		if state := src.Report(src.now).Breaker; !first || second || state != "half-open" {
			t.Fatalf("at %s: turns allowed: %t, %t; the breaker is %s", src.now, first, second, state)
		}
		src.call("", unreached)
	}
	if p := src.Observe(src.now, health.Alive{}); !p.Closed || !p.Recovered || !p.Log.Up || src.ClosedAt() != src.now {
		t.Errorf("after a sign of life: %+v, closed at %s", p, src.ClosedAt())
	}
	if src.failUntilOpen(unreached) != 5 || src.TurnIn(src.now) != s {
		t.Errorf("the next outage does not begin anew: %+v", src.Report(src.now))
	}
}

func TestOnlyALaterCallEndsThePauseOfASourceThatThrottles(t *testing.T) {
	src := newSource()
	before := src.now
	src.call("web", status(429, time.Minute))
	src.now += s
	src.Observe(src.now, health.Alive{})
	src.Observe(src.now, health.Call{Name: "db", Asked: before, Confirmed: before})
	if in := src.TurnIn(src.now); in != 59*s || src.state() != health.Down {
		t.Errorf("the source is %s, and the turn is in %s", src.state(), in)
	}
	src.call("written", nil)
	if in := src.TurnIn(src.now); in != 0 || src.state() != health.Up {
		t.Errorf("after a call that has passed, the source is %s, and the turn is in %s", src.state(), in)
	}
}
