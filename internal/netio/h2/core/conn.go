// Package core is the server's side of one connection of HTTP/2 (RFC 9113), without a socket, a lock or a goroutine.
//
// Frames go in through [Conn.Receive], and bytes come out through [Conn.Take]. No call waits. The table
// in state.go says what a frame means in each state of its stream, flow.go has both flow controls, and
// budget.go ends floods. x/net parses the frames, and decodes HPACK.
package core

import (
	"encoding/binary"
	"math"
	"net"

	"golang.org/x/net/http2"
)

const (
	// MaxStreams is how many streams a client may have open.
	MaxStreams = 128
	// MaxAbandoned is how many streams the port may still work on after their reset, before the connection takes no further
	// ones. They hold up no others, so this bounds what a flood of resets can begin.
	MaxAbandoned = 256
	// FrameSize is the most that a frame carries, in both directions. Each client must take that much.
	FrameSize = 16 << 10

	maxSettings = 100 // in one frame
)

const (
	errProtocol    = http2.ConnectionError(http2.ErrCodeProtocol)
	errFlowControl = http2.ConnectionError(http2.ErrCodeFlowControl)
	errFrameSize   = http2.ConnectionError(http2.ErrCodeFrameSize)
	errCompression = http2.ConnectionError(http2.ErrCodeCompression)
	errFlood       = http2.ConnectionError(http2.ErrCodeEnhanceYourCalm)
)

// A Conn is the state of a connection. Calls to it and to its streams must not overlap.
type Conn struct {
	begin   func(*Stream)
	out     output
	decoder decoder
	encoder encoder
	budget  budget

	lastID  uint32             // the highest that is not idle
	streams map[uint32]*Stream // those that are open or half-closed
	dropped []droppedStream    // the newest that the server has reset
	running int                // how many the port has, also after their reset
	senders []*Stream          // those with bytes to send, in the order of their turns

	sent, received int64 // the bytes of bodies

	inflow        inflow
	wide          int    // how many streams have wideWindow
	window        window // for sending
	initialWindow window // that of a new stream

	greeted bool // the client's first SETTINGS have come
	warned  bool // see [Conn.Warn]
	closing bool // see [Conn.TakeNoMore]
	away    bool // GOAWAY has named the last stream
}

// New returns a connection whose preface is ready to be taken. It calls begin for each request that the
// port is to answer, and begin must not call back. maxHead bounds a head, with 32 bytes more for each field.
func New(maxHead int, begin func(*Stream)) *Conn {
	c := &Conn{begin: begin, encoder: encoder{capacity: tableSize}, budget: newBudget(), streams: map[uint32]*Stream{},
		inflow: inflow{room: connWindow}, window: defaultWindow, initialWindow: defaultWindow}
	c.decoder.init(maxHead)
	var settings []byte
	for _, s := range []http2.Setting{
		{ID: http2.SettingMaxConcurrentStreams, Val: MaxStreams},
		{ID: http2.SettingMaxHeaderListSize, Val: uint32(maxHead)},
	} {
		settings = binary.BigEndian.AppendUint16(settings, uint16(s.ID))
		settings = binary.BigEndian.AppendUint32(settings, s.Val)
	}
	c.out.frame(http2.FrameSettings, 0, 0, settings)
	c.out.words(http2.FrameWindowUpdate, 0, connWindow-defaultWindow)
	return c
}

// Receive acts on a frame of a [Reader]. After an error, the caller must call [Conn.Close].
func (c *Conn) Receive(frame http2.Frame) error {
	if _, ok := frame.(*http2.SettingsFrame); !ok && !c.greeted {
		return errProtocol
	}
	c.greeted = true
	useful, err := c.receive(frame)
	if err == nil && !useful && !c.budget.allowOverhead() {
		return errFlood
	}
	return err
}

// receive reports whether the frame was a part of a request. All others are overhead.
func (c *Conn) receive(frame http2.Frame) (useful bool, err error) {
	switch f := frame.(type) {
	case *http2.HeadersFrame:
		c.decoder.begin(f)
		return c.receiveFragment(f.StreamID, f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.ContinuationFrame:
		return c.receiveFragment(f.StreamID, f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.DataFrame:
		return c.receiveData(f)
	case *http2.WindowUpdateFrame:
		err = c.receiveWindowUpdate(f)
	case *http2.RSTStreamFrame:
		return c.receiveReset(f.StreamID)
	case *http2.SettingsFrame:
		err = c.receiveSettings(f)
	case *http2.PingFrame:
		return c.receivePing(f), nil
	case *http2.PriorityFrame:
		if f.StreamDep == f.StreamID {
			err = errProtocol
		}
	case *http2.GoAwayFrame:
		c.GoAway()
	case *http2.PushPromiseFrame:
		err = errProtocol
	}
	return false, err
}

// receiveFragment decodes each header block, even of a stream that is ignored, because later blocks refer to it.
func (c *Conn) receiveFragment(id uint32, fragment []byte, last bool) (useful bool, err error) {
	if err := c.decoder.write(fragment, last); err != nil || !last {
		return false, err
	}
	defer c.decoder.block.clear()
	s, ok, err := c.admit(id, onHeaders)
	switch {
	case !ok:
		return false, err
	case s != nil:
		s.receiveTrailers(&c.decoder.block)
	case id%2 == 0:
		return false, errProtocol
	default:
		c.open(id, &c.decoder.block)
	}
	return true, nil
}

func (c *Conn) open(id uint32, b *block) {
	if c.closing || c.running-len(c.streams) >= MaxAbandoned {
		c.GoAway()
		return
	}
	c.lastID = id
	switch {
	case len(c.streams) >= MaxStreams:
		c.reset(id, http2.ErrCodeRefusedStream)
	case b.malformed || !b.tooLarge && !b.isRequest():
		c.reset(id, http2.ErrCodeProtocol)
	default:
		s := newStream(c, id, b)
		c.streams[id] = s
		if s.Refusal != nil { // the port does not count it
			c.countReset()
		} else {
			c.budget.earnStep()
		}
		c.running++
		c.begin(s)
	}
}

func (c *Conn) receiveReset(id uint32) (useful bool, err error) {
	s, ok, err := c.admit(id, onReset)
	if ok {
		s.close(ErrReset)
		c.countReset()
	}
	return ok, err
}

func (c *Conn) receiveSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	if f.NumSettings() > maxSettings {
		return errFlood
	}
	initial := c.initialWindow
	for i := range f.NumSettings() {
		s := f.Setting(i)
		if err := s.Valid(); err != nil {
			return err
		}
		switch s.ID {
		case http2.SettingInitialWindowSize:
			initial = window(s.Val)
		case http2.SettingHeaderTableSize:
			c.encoder.limit(s.Val)
		}
	}
	c.out.frame(http2.FrameSettings, http2.FlagSettingsAck, 0, nil)
	return c.setInitialWindow(initial)
}

// Warn is a GoAway that still takes the requests which are on their way, because not all clients repeat a refused one
// (RFC 9113, section 6.8). GoAway follows when a PING is back. If Warn returns true, the caller must bound that wait.
func (c *Conn) Warn() bool {
	if c.warned || c.away {
		return false
	}
	c.warned = true
	c.out.words(http2.FrameGoAway, 0, math.MaxInt32, uint32(http2.ErrCodeNo))
	c.ping(0)
	return true
}

// ping finds out when the client has all earlier frames. It is about a stream, or with 0 about the connection.
func (c *Conn) ping(about uint32) { c.out.words(http2.FramePing, 0, about, 0) }

// receivePing reports whether the server has asked for the frame.
func (c *Conn) receivePing(f *http2.PingFrame) (useful bool) {
	switch about := binary.BigEndian.Uint32(f.Data[:]); {
	case !f.IsAck():
		c.out.frame(http2.FramePing, http2.FlagPingAck, 0, f.Data[:])
		return false
	case about == 0 && c.warned && !c.away:
		c.GoAway()
		return true
	default:
		return c.stopUpload(about)
	}
}

// GoAway tells the client to send further requests on another connection.
func (c *Conn) GoAway() {
	if !c.away {
		c.away = true
		c.out.words(http2.FrameGoAway, 0, c.lastID, uint32(http2.ErrCodeNo))
	}
}

// TakeNoMore is a GoAway that waits until the streams have ended, or a further one comes. Some clients fail all their open streams at GOAWAY.
func (c *Conn) TakeNoMore() {
	if c.closing = true; len(c.streams) == 0 {
		c.GoAway()
	}
}

// Close ends all streams. If why is an error of the protocol, the last frame tells the client, and Close reports true.
func (c *Conn) Close(why error) (told bool) {
	c.away = true
	for _, s := range c.streams {
		s.close(net.ErrClosed)
	}
	code, told := why.(http2.ConnectionError)
	if told {
		c.out.words(http2.FrameGoAway, 0, c.lastID, uint32(code))
	}
	return told
}

// Away reports whether the connection takes no further streams.
func (c *Conn) Away() bool { return c.away }

// Busy reports whether the port has a stream.
func (c *Conn) Busy() bool { return c.running > 0 }

// Open returns how many streams the client waits for.
func (c *Conn) Open() int { return len(c.streams) }

// Moved returns how many bytes of bodies have been sent and received.
func (c *Conn) Moved() (sent, received int64) { return c.sent, c.received }

// Pending returns how many bytes wait for [Conn.Take].
func (c *Conn) Pending() int { return c.out.size() }

// Take returns the pending bytes, or nil. That makes room for the streams that wait.
func (c *Conn) Take() *Batch {
	b := c.out.take()
	c.sendInTurns()
	return b
}
