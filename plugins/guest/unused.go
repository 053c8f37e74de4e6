package guest

import (
	"runtime/debug"
	"time"
)

// UnusedFor is the time without a call after which a pool closes an instance that a burst
// has left behind. It is longer than the default TTL, so refreshes keep theirs.
const UnusedFor = 50 * time.Second

// ReturnMemory gives the memory of closed instances back to the system, if that is worth a
// garbage collection. A quiet node would keep it for many minutes.
func ReturnMemory(bytes uint64) {
	const worthwhile = 16 << 20
	if bytes >= worthwhile {
		debug.FreeOSMemory()
	}
}
