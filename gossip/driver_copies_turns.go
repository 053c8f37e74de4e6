package gossip

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// mostTurns is how many responses a node reads and sends at once for a peer whose origin fails.
	mostTurns = 8
	// A question that waits for its turn checks this often that others end, and tells the peer after
	// every few checks. A client that has an older copy does not wait that long.
	turnCheck, checksPerPromise = 500 * time.Millisecond, 4
)

// turns make the questions of a burst wait, where their answers would fill memory and be refused.
type turns struct {
	taken chan struct{}
	ended atomic.Uint64
}

func newTurns() *turns { return &turns{taken: make(chan struct{}, mostTurns)} }

// await reports whether the caller has a turn, which it must end. While other turns end, it calls
// promise now and then. While none does, the disk may hang, so it gives up if memory has an answer.
func (t *turns) await(ctx context.Context, promise func(), inMemory func() bool) bool {
	for progress := 0; ; {
		before := t.ended.Load()
		select {
		case t.taken <- struct{}{}:
			return true
		case <-ctx.Done():
			return false
		case <-time.After(turnCheck):
		}
		if t.ended.Load() == before {
			if inMemory() {
				return false
			}
		} else if progress++; progress%checksPerPromise == 0 {
			promise()
		}
	}
}

func (t *turns) end() {
	t.ended.Add(1)
	<-t.taken
}
