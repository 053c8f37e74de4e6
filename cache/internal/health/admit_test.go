package health_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

func TestGatesFollowTheTable(t *testing.T) {
	const goes, turn, try, hold = health.Go, health.Turn, health.Try, health.Hold
	for _, row := range []struct {
		name                string
		own, others         *registry.UpstreamError // the name has failed with a pause of 8 s; others have opened the breaker
		after               time.Duration
		node, client, needy health.Gate
	}{
		{"all is well", nil, nil, 0, goes, goes, goes},
		{"the name has just failed", unreached, nil, 0, hold, hold, hold},
		{"it has failed a second ago", unreached, nil, s, hold, try, try},
		{"its pause is over", unreached, nil, 8 * s, goes, goes, goes},
		{"it is refused", status(401, 0), nil, 7 * s, hold, hold, hold},
		{"it is throttled", status(429, 0), nil, 7 * s, hold, hold, hold},
		{"it is told to wait", status(503, 3*s), nil, 2 * s, hold, hold, hold},
		{"it has waited", status(503, 3*s), nil, 3 * s, hold, try, try},
		{"the breaker has just opened", nil, unreached, 0, hold, hold, goes},
		{"its pause is nearly over", nil, unreached, 900 * ms, hold, try, goes},
		{"its pause is over", nil, unreached, s, turn, turn, turn},
		{"both have failed", unreached, unreached, s, hold, try, try},
		{"the source throttles", nil, status(429, 9*s), 8 * s, hold, hold, hold},
		{"the source has had its pause", nil, status(429, 9*s), 9 * s, turn, turn, turn},
	} {
		for caller, want := range map[health.Caller]health.Gate{health.Node: row.node, health.Client: row.client, health.NeedyClient: row.needy} {
			src := newSource()
			src.call("db", nil)
			r := health.Request{Caller: caller, Name: "web"}
			if row.own != nil {
				r.Backoff = src.BackOff(src.now, health.Backoff{Failures: 9, At: src.now}, row.own)
			}
			if row.others != nil {
				src.failUntilOpen(row.others)
			}
			if got := src.Admit(src.now+row.after, r); got != want {
				t.Errorf("%s: caller %d gets gate %d, want %d", row.name, caller, got, want)
			}
		}
	}
}

func TestClientsGetOneTryASecondAtAnyPace(t *testing.T) {
	for _, pace := range []time.Duration{ms, 300 * ms, 990 * ms, s} {
		src, tries := newSource(), 0
		r := health.Request{Caller: health.Client, Backoff: health.Backoff{Failures: 1, Until: time.Hour}}
		for end := src.now + 100*s; src.now < end; src.now += pace {
			if src.Admit(src.now, r).Tries() {
				tries++
			}
		}
		if tries < 95 || tries > 101 {
			t.Errorf("with a client every %s, there are %d tries in 100 s", pace, tries)
		}
	}
}

func TestOnlyARareClientWaitsForTheTryOfASourceThatHangs(t *testing.T) {
	src := newSource()
	b := health.Backoff{Failures: 1, At: src.now, Until: time.Hour, Err: timedOut}
	for i, step := range []struct {
		pause time.Duration
		want  health.Gate
	}{{0, health.Try}, {0, health.Hold}, {s, health.TryBehind}, {14 * s, health.TryBehind}, {15 * s, health.Try}} {
		src.now += step.pause
		if got := src.TakeTry(src.now, b); got != step.want {
			t.Errorf("step %d: gate %d, want %d", i, got, step.want)
		}
	}
}
