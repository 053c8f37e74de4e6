package link

import (
	"encoding/binary"
	"errors"
)

// An urgent frame waits behind all that is under way. Bodies adapt to the network by themselves, and
// need far more than [window] to fill a long link. So if both ends know bodies, gRPC gets
// wideWindow, and the leaf confirms the other frames, of which only window bytes may be under way.
// A static window also turns off the pings with which gRPC would find a size.
const (
	window      = 256 << 10
	wideWindow  = 16 << 20
	confirmEach = window / 4
)

// windowFor returns gRPC's window for the frames from a parent.
func windowFor(parent welcome) int32 {
	if parent.Minor > 0 {
		return wideWindow
	}
	return window
}

// weight returns what a frame from a parent takes of the window.
func weight(frame []byte) int {
	if len(frame) == 0 || frame[0] == KindBodies || frame[0] == KindModules {
		return 0
	}
	return len(frame)
}

// confirm counts a frame that a leaf has received.
func (c *Conn) confirm(frame []byte) {
	if c.untold += weight(frame); c.untold >= confirmEach {
		c.Send(binary.AppendUvarint([]byte{kindTaken}, uint64(c.untold)))
		c.untold = 0
	}
}

// confirmed acts on a frame of kindTaken.
func (c *Conn) confirmed(body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bytes, n := binary.Uvarint(body)
	if n <= 0 || bytes > uint64(c.unconfirmed) {
		c.closeLocked(errors.New("the leaf confirms more than it was sent"))
		return
	}
	c.unconfirmed -= int(bytes)
	c.shrunkLocked()
}
