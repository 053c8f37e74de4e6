//go:build !linux

package outbound

import "syscall"

// setUserTimeout does nothing, because other systems lack the option.
// Keepalives end a dead connection there.
func setUserTimeout(_ syscall.RawConn) error { return nil }
