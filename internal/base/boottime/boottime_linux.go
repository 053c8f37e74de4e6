package boottime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Now returns the time since the machine booted. ok is false if that is not
// known.
func Now() (t time.Duration, ok bool) { return read(unix.CLOCK_BOOTTIME) }

// Slept returns how long the machine has slept since it booted, to within some milliseconds. It compares
// two clocks of the kernel, because under testing/synctest Go's clock also stands still while the program computes.
func Slept() (t time.Duration, ok bool) {
	const precision = 10 * time.Millisecond
	for {
		before, hasAwake := read(unix.CLOCK_MONOTONIC)
		total, hasTotal := Now()
		if after, _ := read(unix.CLOCK_MONOTONIC); after-before <= precision { // otherwise the thread was held up
			return total - before, hasAwake && hasTotal
		}
	}
}

func read(clock int32) (t time.Duration, ok bool) {
	var ts unix.Timespec
	if unix.ClockGettime(clock, &ts) != nil {
		return 0, false
	}
	return time.Duration(ts.Nano()), true
}
