package stall

import (
	"encoding/binary"

	"golang.org/x/net/http2"
)

const frameHead = 9

// A frameScanner follows one direction of an HTTP/2 connection. Unlike [http2.Framer], it takes the bytes in
// any pieces, and keeps no payload. It checks nothing, because the server ends a connection that breaks the protocol.
type frameScanner struct {
	head    [frameHead]byte
	headLen int
	frame   http2.FrameHeader
	left    int // of the payload
	padding int // at its end
}

func (s *frameScanner) isWithinFrame() bool { return s.headLen > 0 || s.left > 0 }

// scan calls visit for each piece of a frame's payload, without the padding of DATA. The last piece may be empty.
func (s *frameScanner) scan(b []byte, visit func(f *http2.FrameHeader, piece []byte, isLast bool)) {
	for len(b) > 0 {
		if s.left == 0 {
			n := copy(s.head[s.headLen:], b)
			if s.headLen, b = s.headLen+n, b[n:]; s.headLen < frameHead {
				return
			}
			s.frame = http2.FrameHeader{Length: binary.BigEndian.Uint32(s.head[:]) >> 8, Type: http2.FrameType(s.head[3]),
				Flags: http2.Flags(s.head[4]), StreamID: binary.BigEndian.Uint32(s.head[5:]) &^ (1 << 31)}
			s.headLen, s.left, s.padding = 0, int(s.frame.Length), 0
		}
		isPadded := s.frame.Type == http2.FrameData && s.frame.Flags.Has(http2.FlagDataPadded)
		if isPadded && s.left == int(s.frame.Length) && min(s.left, len(b)) > 0 {
			s.padding, s.left, b = int(b[0]), s.left-1, b[1:]
		}
		n := min(s.left, len(b))
		piece := b[:min(n, max(s.left-s.padding, 0))]
		s.left, b = s.left-n, b[n:]
		visit(&s.frame, piece, s.left == 0)
	}
}
