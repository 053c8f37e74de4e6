package lowprio

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// A yielder parks a goroutine until the scheduler has polled the network. It sends
// a byte to itself, and waits for it.
type yielder struct {
	from, to *os.File
	raw      syscall.RawConn
}

// newYielder returns a yielder that does nothing if there are no descriptors left.
func newYielder() *yielder {
	y := &yielder{}
	var err error
	if y.from, y.to, err = os.Pipe(); err == nil {
		y.raw, _ = y.from.SyscallConn() // fails only after Close
	}
	return y
}

func (y *yielder) yield() {
	if y.raw == nil {
		return
	}
	sent := false
	_ = y.raw.Read(func(from uintptr) bool {
		var one [1]byte
		if sent {
			_, _ = unix.Read(int(from), one[:])
			return true
		}
		_, err := y.to.Write(one[:])
		sent = true
		return err != nil
	})
}

func (y *yielder) close() {
	if y.raw != nil {
		_, _ = y.from.Close(), y.to.Close()
	}
}
