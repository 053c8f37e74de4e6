package cache

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/worth"
)

const (
	// A home receives intakeRate bytes a second. A copy counts as at least leastPaced, for the work that it is.
	intakeRate, intakeBurst, leastPaced = 32 << 20, bodies.Short, 4 << 10
	// It works on so many copies at once. A small one is in memory meanwhile.
	smallAtOnce, largeAtOnce = 4, 2
	// headBytes is about the room that a response takes beside its body.
	headBytes = 1 << 10
)

// An intake bounds the rate and the memory of the copies that a home receives.
type intake struct {
	pace          *rate.Limiter
	small, large  chan struct{} // semaphores
	copied, bytes atomic.Uint64

	mu         sync.Mutex // protects the fields below
	lacked     bool       // a copy has found no room
	lackedAt   time.Duration
	lackedWith int64 // see homes.idleRoom
}

// idleRoom returns the bytes that are free, or have copies which nobody needs.
func (h *homes) idleRoom() int64 { return h.bodies.RoomFor(worth.Extra, time.Now()) }

func (h *homes) noteLackOfRoom() {
	in, room := &h.intake, max(h.idleRoom(), 0)
	h.crowded.Store(true)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.lacked, in.lackedAt, in.lackedWith = true, h.now(), room
}

// roomSettles is how long there must be room before the members are asked for the copies that have found none.
const roomSettles = 30 * time.Second

// regainedRoom reports once that a twentieth of the disk has become idle since a copy last found no room, or lost it.
func (h *homes) regainedRoom() bool {
	in := &h.intake
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.lacked || h.now()-in.lackedAt < roomSettles || h.idleRoom()-in.lackedWith <= h.bodies.Room()/20 {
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
