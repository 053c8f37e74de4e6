package boottime_test

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/base/boottime"
)

func TestNowGoesOnAsTheMonotonicClockDoes(t *testing.T) {
	before, ok := boottime.Now()
	if runtime.GOOS != "linux" {
		t.Skip("the time since boot is known on Linux alone")
	}
	if !ok || before <= 0 {
		t.Fatalf("Now() = %v, %v", before, ok)
	}
	began := time.Now()
	for time.Since(began) < time.Millisecond {
	}
	if after, _ := boottime.Now(); after < before+time.Millisecond {
		t.Errorf("%v after %v, a millisecond later", after, before)
	}
}

func TestSleptDoesNotDependOnGosClock(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the time since boot is known on Linux alone")
	}
	synctest.Test(t, func(t *testing.T) {
		before, _ := boottime.Slept()
		time.Sleep(24 * time.Hour)
		if after, ok := boottime.Slept(); !ok || (after-before).Abs() > time.Hour {
			t.Errorf("Slept() = %v, %v after a simulated day, and was %v", after, ok, before)
		}
	})
}
