package core

import "golang.org/x/time/rate"

// A client may cause so many resets, and send so many frames of overhead.
const (
	burst     = 1000
	perSecond = 50
)

// A busy client needs more overhead, such as WINDOW_UPDATE, PRIORITY and PING, so it earns further frames.
// It may save many, because it may confirm megabytes long after they were sent.
const (
	framesPerStep = 4
	bytesPerFrame = 128
	mostSaved     = 100_000
)

// A budget bounds the work that a client can cause without getting answers, which the port would count.
type budget struct {
	resets, overhead *rate.Limiter
	earned           int // in bytes
}

func newBudget() budget {
	return budget{resets: rate.NewLimiter(perSecond, burst), overhead: rate.NewLimiter(perSecond, burst)}
}

func (b *budget) allowReset() bool { return b.resets.Allow() }

func (b *budget) allowOverhead() bool {
	if b.earned < bytesPerFrame {
		return b.overhead.Allow()
	}
	b.earned -= bytesPerFrame
	return true
}

// earnStep counts a request, or a part of an answer, such as an event.
func (b *budget) earnStep() { b.earnBytes(framesPerStep * bytesPerFrame) }

// earnBytes counts bytes of a body, in either direction.
func (b *budget) earnBytes(n int) { b.earned = min(b.earned+n, mostSaved*bytesPerFrame) }
