package testkit_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestUntilReturnsOnceTheConditionHolds(t *testing.T) {
	calls := 0
	testkit.Until(t, "the third call", func() bool { calls++; return calls == 3 })
	if calls != 3 {
		t.Errorf("%d calls, want 3", calls)
	}
}

func TestEventuallyFailsWithTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		s := observe(t, func(t testing.TB) {
			testkit.Eventually(t, "it rains", func() error { calls++; return fmt.Errorf("dry %d", calls) })
		})
		if want := fmt.Sprintf("fatal: it rains: not within 1m0s: dry %d", calls); s.end != want {
			t.Errorf("%q, want %q", s.end, want)
		}
	})
}

func TestACheckThatOutlastsThePatienceGetsAnotherTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		testkit.Until(t, "the second call", func() bool {
			time.Sleep(2 * testkit.Patience)
			calls++
			return calls == 2
		})
	})
}

func TestStretchDoublesTheLimitUntilItIsMet(t *testing.T) {
	var tried []time.Duration
	testkit.Stretch(t, "three seconds of work", time.Second, func(limit time.Duration) error {
		if tried = append(tried, limit); limit < 3*time.Second {
			return fmt.Errorf("not done in %s", limit)
		}
		return nil
	})
	if got := fmt.Sprint(tried); got != "[1s 2s 4s]" {
		t.Errorf("limits %s, want [1s 2s 4s]", got)
	}
}
