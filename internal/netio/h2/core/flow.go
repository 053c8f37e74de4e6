package core

import (
	"math"
	"slices"

	"golang.org/x/net/http2"
)

const (
	defaultWindow = 65535

	// These bound the bytes of uploads that wait in memory. Each stream begins with defaultWindow, and mostWide of those
	// that the port reads get wideWindow. The connection's window is their sum, so no upload that waits holds up another.
	wideWindow, mostWide = 256 << 10, 16
	connWindow           = MaxStreams*defaultWindow + mostWide*(wideWindow-defaultWindow)
)

// An inflow is the window of the client. Each byte that it takes is freed once, when it is read or discarded.
type inflow struct {
	room  int // what the client may send
	freed int // and what it has yet to hear of
}

func (f *inflow) take(n int) bool {
	f.room -= n
	return f.room >= 0
}

// free tells the client when that is worth a frame, or it is about to stall.
func (f *inflow) free(n int, id uint32, out *output) {
	if f.freed += n; f.freed > 0 && f.freed >= min(2*FrameSize, f.room) {
		out.words(http2.FrameWindowUpdate, id, uint32(f.freed))
		f.room, f.freed = f.room+f.freed, 0
	}
}

func (c *Conn) receiveData(f *http2.DataFrame) (useful bool, err error) {
	size, kept := int(f.Length), 0 // the size includes padding
	if !c.inflow.take(size) {
		return false, errFlowControl
	}
	s, ok, err := c.admit(f.StreamID, onData)
	if ok {
		kept = s.receiveData(f)
		useful = kept > 0 || f.StreamEnded()
	} else if d := c.findDropped(f.StreamID); d != nil && size <= d.room {
		d.room -= max(size, bytesPerFrame)
		useful = len(f.Data()) > 0
	}
	c.budget.earnBytes(kept)
	c.received += int64(kept)
	c.inflow.free(size-kept, 0, &c.out)
	return useful, err
}

// A window is how much the server may send. New SETTINGS can make it negative.
type window int64

func (w *window) add(n window) bool {
	*w += n
	return *w <= math.MaxInt32
}

func (c *Conn) receiveWindowUpdate(f *http2.WindowUpdateFrame) error {
	if f.StreamID == 0 {
		if !c.window.add(window(f.Increment)) {
			return errFlowControl
		}
		c.sendInTurns()
		return nil
	}
	s, ok, err := c.admit(f.StreamID, onWindowUpdate)
	switch {
	case !ok:
	case f.Increment == 0:
		c.reset(s.id, http2.ErrCodeProtocol)
	case !s.window.add(window(f.Increment)):
		c.reset(s.id, http2.ErrCodeFlowControl)
	default:
		c.sendInTurns()
	}
	return err
}

func (c *Conn) setInitialWindow(initial window) error {
	for _, s := range c.streams {
		if !s.window.add(initial - c.initialWindow) {
			return errFlowControl
		}
	}
	c.initialWindow = initial
	c.sendInTurns()
	return nil
}

// sendInTurns gives each sender the bytes of a full frame in turn, while the windows and the batch have room.
// So a large download starves no other stream.
func (c *Conn) sendInTurns() {
	for c.window > 0 && c.out.room() > 0 {
		i := slices.IndexFunc(c.senders, func(s *Stream) bool { return s.window > 0 })
		if i < 0 {
			return
		}
		s := c.senders[i]
		n := min(len(s.queued), FrameSize, c.out.room(), int(min(s.window, c.window)))
		s.lastFrame = c.out.frame(http2.FrameData, 0, s.id, s.queued[:n])
		s.queued, s.window, c.window = s.queued[n:], s.window-window(n), c.window-window(n)
		c.budget.earnBytes(n)
		c.sent += int64(n)
		switch s.turn += n; {
		case len(s.queued) == 0:
			c.senders, s.turn, s.queued = slices.Delete(c.senders, i, i+1), 0, nil
			s.notify()
		case s.turn >= FrameSize:
			c.senders, s.turn = append(slices.Delete(c.senders, i, i+1), s), 0
		}
	}
}
