package plugincmd

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestASlowCallIsNotRepeatedBeyondTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, d := range []time.Duration{0, 200 * time.Millisecond} {
			calls := 0
			each, err := repeat(func() error {
				calls++
				time.Sleep(time.Second) // on the fake clock
				return nil
			}, d)
			if err != nil || calls != 1 || each != "1000000000" {
				t.Errorf("for %s: %d calls of %s ns, %v, want one of a second", d, calls, each, err)
			}
		}
	})
}
