package retry_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

func TestSleepEndsWithItsTimeOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		if err := retry.Sleep(ctx, time.Minute); err != nil || time.Since(began) != time.Minute {
			t.Errorf("%v after %s", err, time.Since(began))
		}
		if err := retry.Sleep(ctx, time.Minute); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != 90*time.Second {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

func TestNoPauseStillReportsAnEndedContext(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 {
		if going, over := retry.Sleep(t.Context(), 0), retry.Sleep(ended, 0); going != nil || over == nil {
			t.Fatalf("%v before the end, and %v after it", going, over)
		}
	}
}

func TestAPauseDoublesUpToItsLimit(t *testing.T) {
	b := retry.Backoff{Min: time.Second, Max: 5 * time.Second}
	for failures, want := range map[int]time.Duration{0: 1, 1: 1, 2: 2, 3: 4, 4: 5, 35: 5, 65: 5, math.MaxInt: 5} {
		if got := b.After(failures); got != want*time.Second {
			t.Errorf("after %d failures: %s, want %s", failures, got, want*time.Second)
		}
	}
	if got := (retry.Backoff{Min: time.Minute, Max: time.Second}).After(1); got != time.Second {
		t.Errorf("with Min above Max: %s, want Max", got)
	}
}

func TestJitterOnlyShortensAPause(t *testing.T) {
	b := retry.Backoff{Min: time.Second, Max: time.Minute, Jitter: 0.25}
	least, most := time.Hour, time.Duration(0)
	for range 1000 {
		d := b.After(3)
		least, most = min(least, d), max(most, d)
	}
	if least < 3*time.Second || least > 3200*time.Millisecond || most < 3800*time.Millisecond || most > 4*time.Second {
		t.Errorf("pauses from %s to %s, want them spread from 3s to 4s", least, most)
	}
}
