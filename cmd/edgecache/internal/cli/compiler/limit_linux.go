package compiler

import (
	"errors"
	"os"
	"os/signal"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// limitSelf limits how much more memory this process may map for writing, and its CPU time.
// When that time is used up, it calls tooLong.
// A limit of address space would be too coarse, because Go reserves that in large steps.
func limitSelf(memory uint64, cpu time.Duration, tooLong func()) error {
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // a sandbox may forbid it, and the other limits hold without it
	self, err := procfs.Self()
	if err != nil {
		return err
	}
	status, err := self.NewStatus()
	if err != nil {
		return err
	}
	usedUp := make(chan os.Signal, 1)
	signal.Notify(usedUp, unix.SIGXCPU)
	go func() {
		<-usedUp
		tooLong()
	}()
	return errors.Join(lower(unix.RLIMIT_DATA, status.VmData+memory), lower(unix.RLIMIT_CPU, uint64(cpu.Seconds())))
}

// lower sets a soft limit, unless the operator has set a lower one.
func lower(resource int, most uint64) error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(resource, &limit); err != nil {
		return err
	}
	limit.Cur = min(most, limit.Cur)
	return unix.Setrlimit(resource, &limit)
}
