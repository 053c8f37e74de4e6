package core

import (
	"slices"

	"golang.org/x/net/http2"
)

// A state is that of a stream (RFC 9113, section 5.1). None is reserved, since the server does not push. None is
// half-closed on the server's side, since a whole answer also ends the request.
type state uint8

const (
	idle       state = iota
	open             // the request goes on
	halfClosed       // the request is whole
	closed           // the client knows that it may send no more of the request
	dropped          // by the server's RST_STREAM, GOAWAY or early answer, which the client may not have seen yet
)

// An event is a kind of frame that belongs to a stream.
type event uint8

const (
	onHeaders event = iota
	onData
	onReset
	onWindowUpdate
	events
)

type verdict uint8

const (
	accept verdict = iota
	ignore
	failStream
	failConn
)

var verdicts = [...][events]verdict{
	idle:       {onHeaders: accept, onData: failConn, onReset: failConn, onWindowUpdate: failConn},
	open:       {onHeaders: accept, onData: accept, onReset: accept, onWindowUpdate: accept},
	halfClosed: {onHeaders: failStream, onData: failStream, onReset: accept, onWindowUpdate: accept},
	closed:     {onHeaders: failConn, onData: failStream, onReset: ignore, onWindowUpdate: ignore},
	dropped:    {onHeaders: ignore, onData: ignore, onReset: ignore, onWindowUpdate: ignore},
}

// admit reports whether a frame is accepted, and carries out any other verdict. An idle stream is nil.
func (c *Conn) admit(id uint32, e event) (s *Stream, ok bool, err error) {
	s, now := c.stateOf(id)
	switch verdicts[now][e] {
	case accept:
		return s, true, nil
	case failStream:
		c.reset(id, http2.ErrCodeStreamClosed)
	case failConn:
		err = errProtocol
	}
	return nil, false, err
}

func (c *Conn) stateOf(id uint32) (*Stream, state) {
	switch s := c.streams[id]; {
	case s != nil && (s.received || s.abandoned):
		return s, halfClosed
	case s != nil:
		return s, open
	case id%2 == 0, id > c.lastID && !c.away:
		return nil, idle
	case id > c.lastID, c.findDropped(id) != nil:
		return nil, dropped
	}
	return nil, closed
}

// maxDropped is how many dropped streams are remembered; older ones count as closed. A client
// that has opened so many further streams has seen the reset.
const maxDropped = 2 * MaxStreams

type droppedStream struct {
	id     uint32
	room   int  // what may still be on its way
	untold bool // see [Conn.declineUpload]
}

func (c *Conn) findDropped(id uint32) *droppedStream {
	if i := slices.IndexFunc(c.dropped, func(d droppedStream) bool { return d.id == id }); i >= 0 {
		return &c.dropped[i]
	}
	return nil
}

// reset drops a stream that is not idle.
func (c *Conn) reset(id uint32, code http2.ErrCode) {
	c.out.words(http2.FrameRSTStream, id, uint32(code))
	if s := c.streams[id]; s != nil {
		s.close(ErrReset)
	}
	c.drop(droppedStream{id: id, room: wideWindow})
	c.countReset()
}

func (c *Conn) drop(d droppedStream) {
	if len(c.dropped) == maxDropped {
		c.dropped = slices.Delete(c.dropped, 0, 1)
	}
	c.dropped = append(c.dropped, d)
}

// declineUpload drops a stream whose answer has ended before its request. RST_STREAM stops the upload, but
// curl 7.88 loses an answer that arrives together with it. So it waits until a PING behind the answer is back.
func (c *Conn) declineUpload(id uint32) {
	c.drop(droppedStream{id: id, room: wideWindow, untold: true})
	c.ping(id)
}

// stopUpload sends the RST_STREAM that [Conn.declineUpload] has held back, and reports whether there was one.
func (c *Conn) stopUpload(id uint32) bool {
	d := c.findDropped(id)
	if d == nil || !d.untold {
		return false
	}
	d.untold = false
	c.out.words(http2.FrameRSTStream, d.id, uint32(http2.ErrCodeNo))
	return true
}

// countReset counts alike whoever has reset a stream, because a client can provoke the server to.
func (c *Conn) countReset() {
	if !c.budget.allowReset() {
		c.GoAway()
	}
}
