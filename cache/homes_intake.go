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
	lackedFor  int64 // the length of the last such copy
	lackedWith int64 // the free bytes then
}

// freeRoom returns the free bytes for responses whose bodies have this length.
func (h *homes) freeRoom(length int64) int64 {
	s, ok := h.disk.store.(yieldingStore)
	if !ok {
		return math.MaxInt64
	}
	free, forFiles := s.Free()
	if length >= bodies.LeastFiled {
		free = forFiles
	}
	return free - h.disk.queuedBytes()
}

// reserve takes free room for a body of some length until the caller gives it back with a negative number, and reports whether there is enough.
func (h *homes) reserve(length, bytes int64) bool {
	in, free := &h.intake, h.freeRoom(length)
	in.mu.Lock()
	defer in.mu.Unlock()
	if bytes > 0 && bytes > free-in.reserved {
		in.lacked, in.lackedAt, in.lackedFor, in.lackedWith = true, h.now(), length, free-in.reserved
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
	if !in.lacked || h.now()-in.lackedAt < roomSettles || h.freeRoom(in.lackedFor)-in.lackedWith <= h.bodies.Room()/10 {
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
