package stall

import (
	"context"
	"encoding/binary"
	"net"
	"sync"

	"golang.org/x/net/http2"
)

const (
	messageHead = 5 // a flag and the length

	// grpc-go keeps each frame of a message apart, in a pooled buffer of up to four times its size.
	frameBytes, bufferFactor, largestFrame = 64, 4, 16 << 10

	readBuffer = 32 << 10 // of a connection
)

// GRPC makes the half-sent requests of a client of gRPC count. The server must then serve the result.
// plain is the client's connection above TLS. ctx must end with the connection.
//
// grpc-go tells nothing of a message before it is whole, so the result follows the frames in both directions.
func (c *Client) GRPC(ctx context.Context, plain net.Conn) net.Conn {
	if c == nil {
		return plain
	}
	conn := &grpcConn{Conn: plain, account: c.Part(), streams: map[uint32]*grpcStream{}, in: frameScanner{left: len(http2.ClientPreface)}}
	conn.in.frame.Type = http2.FrameSettings // like these, the preface belongs to no stream
	context.AfterFunc(ctx, conn.release)
	return conn
}

type grpcConn struct {
	net.Conn

	mu      sync.Mutex // protects the fields below
	in, out frameScanner
	streams map[uint32]*grpcStream // those on which the client may still send; nil: the connection has ended
	moved   []*grpcStream          // by the present read or write
	account *Client                // counts a frame or a head that is not whole
	inHead  bool                   // a CONTINUATION has to follow
	partial int                    // bytes of that frame or head
}

// A grpcStream has an account of its own, so that the progress of others does not hide its stall.
type grpcStream struct {
	account *Client // nil: it has never been needed
	isEnded bool
	// Until the server answers, it may keep even whole messages, because a unary call waits for the end of its request.
	isAnswered bool

	head     [messageHead]byte
	headLen  int   // 0: the stream is between two messages
	left     int64 // of the message
	received int   // bytes of the messages that the server keeps
	holds    int   // the memory of their frames
	fresh    int   // bytes that the account has yet to hear of
}

func (c *grpcConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil {
		return n, err
	}
	c.partial += n
	c.in.scan(b[:n], c.received)
	if c.account.Done(n); c.inHead || c.in.isWithinFrame() {
		c.account.Wait(readBuffer + largestFrame + 2*c.partial)
	}
	c.settle()
	return n, err
}

func (c *grpcConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	c.out.scan(b, c.sent)
	c.settle()
	c.mu.Unlock()
	return c.Conn.Write(b)
}

func (c *grpcConn) received(f *http2.FrameHeader, data []byte, isWhole bool) {
	s := c.streams[f.StreamID]
	if s != nil && f.Type == http2.FrameData {
		s.take(data)
	}
	if !isWhole {
		return
	}
	switch f.Type {
	case http2.FrameHeaders:
		if s == nil {
			s = &grpcStream{}
			c.streams[f.StreamID] = s
		}
		s.isEnded, c.inHead = f.Flags.Has(http2.FlagHeadersEndStream), !f.Flags.Has(http2.FlagHeadersEndHeaders)
	case http2.FrameContinuation:
		c.inHead = !f.Flags.Has(http2.FlagContinuationEndHeaders)
	case http2.FrameData:
		if s != nil {
			s.isEnded = f.Flags.Has(http2.FlagDataEndStream)
			s.holds += frameBytes + min(bufferFactor*int(f.Length), largestFrame)
		}
	}
	if !c.inHead {
		c.partial = 0
		c.account.Restart()
	}
	c.note(f, s)
}

// sent notes that the server answers or ends a stream. A client need not confirm the end, as after a message that is too large.
func (c *grpcConn) sent(f *http2.FrameHeader, _ []byte, isWhole bool) {
	s := c.streams[f.StreamID]
	if s == nil || !isWhole || f.Type != http2.FrameHeaders && f.Type != http2.FrameRSTStream {
		return
	}
	s.isAnswered, s.isEnded = true, f.Flags.Has(http2.FlagHeadersEndStream)
	c.note(f, s)
}

// note follows each whole frame that may have changed a stream. s may be nil.
func (c *grpcConn) note(f *http2.FrameHeader, s *grpcStream) {
	if s == nil {
		return
	}
	if s.isEnded = s.isEnded || f.Type == http2.FrameRSTStream; s.isEnded {
		delete(c.streams, f.StreamID)
	}
	if n := len(c.moved); n == 0 || c.moved[n-1] != s {
		c.moved = append(c.moved, s)
	}
}

// settle tells the budget of the streams that have moved. A request that one read brings whole never gets there.
func (c *grpcConn) settle() {
	for _, s := range c.moved {
		s.account.Done(s.fresh)
		if s.fresh = 0; s.isEnded || s.isAnswered && s.headLen == 0 {
			s.received, s.holds = 0, 0
			s.account.Restart()
			continue
		}
		if s.account == nil {
			s.account = c.account.Part()
		}
		// The budget admits one message of any size, but tiny frames must not make a small one as large as that.
		if b := s.account.budget; s.holds-bufferFactor*s.received > b.Limit()/fewest {
			b.drop(&s.account.entry)
		}
		s.account.Wait(s.holds)
	}
	clear(c.moved)
	if c.moved = c.moved[:0]; cap(c.moved) > 128 { // an idle connection must stay small
		c.moved = nil
	}
}

func (c *grpcConn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.account.Done(0)
	for _, s := range c.streams {
		s.account.Done(0)
	}
	c.streams = nil
}

// take follows the messages in a part of a DATA frame.
func (s *grpcStream) take(data []byte) {
	s.received, s.fresh = s.received+len(data), s.fresh+len(data)
	for len(data) > 0 {
		if s.headLen < messageHead {
			n := copy(s.head[s.headLen:], data)
			if s.headLen, data = s.headLen+n, data[n:]; s.headLen < messageHead {
				return
			}
			s.left = int64(binary.BigEndian.Uint32(s.head[1:]))
		}
		n := min(s.left, int64(len(data)))
		if s.left, data = s.left-n, data[n:]; s.left > 0 {
			return
		}
		if s.headLen = 0; s.isAnswered {
			s.received, s.holds = len(data), 0
			s.account.Restart()
		}
	}
}
