//go:build linux

package lowprio

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestTheLongTimeSliceLastsUntilTheEnd(t *testing.T) {
	t.Parallel()
	end := Begin()
	during, err := unix.SchedGetAttr(0, 0)
	if err != nil {
		t.Skip("the kernel does not tell how it schedules a thread: ", err)
	}
	if during.Runtime == 0 {
		t.Skip("the kernel is older than 6.12 and has no slices to set")
	}
	tid := unix.Gettid()
	end()
	after, err := unix.SchedGetAttr(tid, 0)
	if err != nil {
		t.Fatal(err)
	}
	if time.Duration(during.Runtime) != longSlice || after.Runtime >= during.Runtime {
		t.Errorf("slices of %v and then %v, want %v and then the usual one", time.Duration(during.Runtime), time.Duration(after.Runtime), longSlice)
	}
	if during.Policy != after.Policy || during.Nice != after.Nice {
		t.Errorf("policy and nice value changed from %d, %d to %d, %d", during.Policy, during.Nice, after.Policy, after.Nice)
	}
}
