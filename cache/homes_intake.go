package cache

import (
	"context"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/mirror/bodies"
)

const (
	// A home receives intakeRate bytes a second. A copy counts as at least leastPaced, for the work that it is.
	intakeRate, intakeBurst, leastPaced = 32 << 20, bodies.Short, 16 << 10
	// It works on so many copies at once. A small one is in memory meanwhile.
	smallAtOnce, largeAtOnce = 4, 2
	// headBytes is about the room that a response takes beside its body.
	headBytes = 1 << 10
)

// An intake bounds the rate, the memory and the room of the copies that a home receives.
type intake struct {
	pace          *rate.Limiter
	small, large  chan struct{} // semaphores
	copied, bytes atomic.Uint64

	mu         sync.Mutex // protects the fields below
	reserved   int64      // the bytes of the copies that are on their way
	lacked     bool       // a copy has found no room
	lackedAt   time.Duration
	lackedWith int64 // the free bytes at the last such copy
}

func (h *homes) freeRoom() int64 {
	if s, ok := h.disk.store.(yieldingStore); ok {
		return s.Free() - h.disk.queuedBytes()
	}
	return math.MaxInt64
}

// reserve takes free room until the caller gives it back with a negative number, and reports whether there is enough.
func (h *homes) reserve(bytes int64) bool {
	in, free := &h.intake, h.freeRoom()
	in.mu.Lock()
	defer in.mu.Unlock()
	if bytes > 0 && bytes > free-in.reserved {
		in.lacked, in.lackedAt, in.lackedWith = true, h.now(), free-in.reserved
		return false
	}
	in.reserved += bytes
	return true
}

// roomSettles is how long there must be room before the members are asked for the copies that have found none.
const roomSettles = 30 * time.Second

// regainedRoom reports once that a tenth of the disk has become free since a copy found no room.
func (h *homes) regainedRoom() bool {
	in := &h.intake
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.lacked || h.now()-in.lackedAt < roomSettles || h.freeRoom()-in.lackedWith <= h.bodies.Room()/10 {
		return false
	}
	in.lacked = false
	return true
}

// A pacedBody keeps to the rate of the intake, unless a client has begun to read along.
type pacedBody struct {
	io.ReadCloser
	ctx    context.Context
	pace   *rate.Limiter
	unread func() bool
}

func (b pacedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.unread() {
		_ = b.pace.WaitN(b.ctx, min(n, intakeBurst)) // if ctx has ended, the next read fails
	}
	return n, err
}
