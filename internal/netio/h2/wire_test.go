package h2_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

func TestWhatIsPendingLeavesBeforeTheConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, func(s *h2.Stream) { _, _ = io.Copy(io.Discard, s) })
		c.deaf.Store(true)
		_ = c.WritePing(false, [8]byte{1}) // the last frame that the client reads for now
		synctest.Wait()
		_ = c.WritePing(false, [8]byte{2}) // its answer blocks the wire
		synctest.Wait()
		_ = c.WriteWindowUpdate(7, 1) // for a stream that never began, which ends the connection
		time.Sleep(limits.Write / 2)
		c.deaf.Store(false)
		if c.listen(); !c.away {
			t.Error("the client has not heard why the connection ends")
		}
	})
}
