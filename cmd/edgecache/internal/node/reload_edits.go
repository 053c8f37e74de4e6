package node

import (
	"sync/atomic"
	"time"
)

// edits notices that the configuration file differs from what the node runs. The node compares
// the texts itself, because a digest in the status would let a reader test guesses of a secret.
type edits struct {
	applied atomic.Pointer[[]byte] // the text of the file that is in force; nil: unknown
	overdue atomic.Int32           // comparisons that nobody waits for any more
}

// compareWithin keeps a file on a mount that hangs from holding up the status.
const compareWithin = time.Second

// need returns what would apply the edits, or "". compare is [config.Source.Needs].
func (e *edits) need(compare func(applied []byte) string) string {
	text := e.applied.Load()
	if text == nil || e.overdue.Load() > 0 {
		return ""
	}
	result := make(chan string, 1)
	go func() { result <- compare(*text) }()
	select {
	case need := <-result:
		return need
	case <-time.After(compareWithin):
	}
	e.overdue.Add(1)
	go func() {
		<-result
		e.overdue.Add(-1)
	}()
	return ""
}
