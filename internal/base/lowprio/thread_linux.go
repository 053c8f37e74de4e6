package lowprio

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// longSlice is the time slice of a thread that does long work. It is the longest
// that sched_setattr(2) accepts.
const longSlice = 100 * time.Millisecond

// Begin lets any other thread of the machine preempt the calling goroutine, until
// that goroutine calls end. It is for work that does not block.
func Begin() (end func()) {
	runtime.LockOSThread()
	// The thread has just done short work, so others may already wait for its core.
	_, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0)
	usual, err := unix.SchedGetAttr(0, 0)
	if err != nil {
		return runtime.UnlockOSThread
	}
	long := *usual
	long.Runtime = uint64(longSlice)
	_ = unix.SchedSetAttr(0, &long, 0)
	return func() {
		_ = unix.SchedSetAttr(0, usual, 0)
		runtime.UnlockOSThread()
	}
}
