//go:build !linux

package outbound

import (
	"syscall"
	"time"
)

// setUserTimeout does nothing, because other systems lack the option.
// Keepalives end a dead connection there.
func setUserTimeout(syscall.RawConn, time.Duration) error { return nil }
