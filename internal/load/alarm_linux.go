package load

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// An alarm wakes a goroutine. On Linux, Go's own timers are up to a millisecond
// late in a process that is idle, and that would count as latency.
type alarm struct {
	file *os.File
	fd   int
	read [8]byte
}

func newAlarm() (*alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("timer: %w", err)
	}
	return &alarm{file: os.NewFile(uintptr(fd), "timer"), fd: fd}, nil
}

// wait returns after d, or once ring was called.
func (a *alarm) wait(d time.Duration) {
	in := unix.ItimerSpec{Value: unix.NsecToTimespec(max(1, int64(d)))}
	if unix.TimerfdSettime(a.fd, 0, &in, nil) == nil {
		_, _ = a.file.Read(a.read[:]) // an error means that ring was called
	}
}

// ring ends the present call of wait, and all later ones.
func (a *alarm) ring() { _ = a.file.SetReadDeadline(time.Unix(1, 0)) } // it fails if the alarm is closed

func (a *alarm) close() { _ = a.file.Close() } // nothing was written
