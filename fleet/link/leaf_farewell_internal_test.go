package link

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A tally counts the frames of a connection, and hands the count over at its end.
type tally struct {
	Split
	frames int
	ended  chan string
}

func (t *tally) Received(*Conn, []byte) { t.frames++ }

func (t *tally) Ended(_ *Conn, err error) { t.ended <- fmt.Sprint(t.frames, " ", err) }

func TestALeafThatStopsDeliversWhatWaitsButDoesNotWaitForADeadParent(t *testing.T) {
	for stalled, want := range map[bool]string{false: "100 shop ended the connection: the leaf stops", true: "0 io: read/write on closed pipe"} {
		synctest.Test(t, func(t *testing.T) {
			parent := &tally{ended: make(chan string, 1)}
			l := Pipe(PipeOptions{Parent: parent, Leaf: Split{}, LeafPeer: Peer{Name: "shop"}, Delay: 50 * time.Millisecond})
			defer l.Close()
			l.Stall(stalled)
			for range 100 {
				l.AtLeaf.Send(append([]byte{FirstLease}, make([]byte, 1000)...))
			}
			began := time.Now()
			l.AtLeaf.leave()
			if got := <-parent.ended; got != want || time.Since(began) > 2*farewell {
				t.Errorf("after %v: %s", time.Since(began), got)
			}
		})
	}
}
