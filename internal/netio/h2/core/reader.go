package core

import (
	"errors"
	"io"

	"golang.org/x/net/http2"
)

// A Reader parses the frames that follow a client's preface. It shares nothing with a [Conn], so it may wait while that is in use.
type Reader struct{ framer *http2.Framer }

// NewReader returns a reader that does not read ahead.
func NewReader(from io.Reader) Reader {
	framer := http2.NewFramer(nil, from)
	framer.SetMaxReadFrameSize(FrameSize)
	framer.SetReuseFrames()
	return Reader{framer}
}

// Next returns a frame that is valid until the next call. Each error ends the connection.
func (r Reader) Next() (http2.Frame, error) {
	header, err := r.framer.ReadFrameHeader()
	if errors.Is(err, http2.ErrFrameTooLarge) {
		return nil, errFrameSize
	} else if err != nil {
		return nil, err
	}
	frame, err := r.framer.ReadFrameForHeader(header)
	if err == io.ErrUnexpectedEOF { // also if it is too short for what its flags announce
		return nil, errFrameSize
	}
	if _, ofStream := err.(http2.StreamError); !ofStream {
		return frame, err
	}
	if header.Type == http2.FrameWindowUpdate { // by 0, which the state of the stream judges
		return &http2.WindowUpdateFrame{FrameHeader: header}, nil
	}
	return nil, errProtocol // a header block is lost, so HPACK's tables differ from now on
}
