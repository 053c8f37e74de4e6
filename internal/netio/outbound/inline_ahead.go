package outbound

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http/httputil"
	"sync"
	"time"
)

// The chunk reader of net/http ends at its first error, be that a deadline. So a second one waits for the end of
// a body, and the bytes that it has seen stay in the connection for the body's own reader.

// MostAhead is how many bytes a connection reads ahead, with the framing of the chunks.
const MostAhead = 64 << 10

// An aheadReader returns what was read ahead, and then the rest of a connection.
type aheadReader struct {
	from  io.Reader
	scout *scout // nil: nothing is ahead
}

// A scout reads a connection, and keeps what it has read.
type scout struct {
	from       io.Reader
	in         *bufio.Reader // of the scout itself
	kept       []byte
	seen, used int // the bytes of kept that in has got, and those that the aheadReader has returned
}

var scouts = sync.Pool{New: func() any { return &scout{in: bufio.NewReader(nil), kept: make([]byte, 0, MostAhead)} }}

func (s *scout) Read(p []byte) (int, error) {
	if s.seen == cap(s.kept) {
		return 0, bufio.ErrBufferFull
	}
	if s.seen == len(s.kept) {
		n, err := s.from.Read(s.kept[s.seen:cap(s.kept)])
		if s.kept = s.kept[:s.seen+n]; n == 0 { // TLS repeats an error that comes with bytes
			return 0, err
		}
	}
	n := copy(p, s.kept[s.seen:])
	s.seen += n
	return n, nil
}

func (a *aheadReader) Read(p []byte) (int, error) {
	s := a.scout
	if s == nil {
		return a.from.Read(p)
	}
	n := copy(p, s.kept[s.used:])
	s.used += n
	a.releaseIfUsed()
	return n, nil
}

func (a *aheadReader) releaseIfUsed() {
	if s := a.scout; s.used == len(s.kept) {
		a.scout, s.from, s.kept, s.used = nil, nil, s.kept[:0], 0
		scouts.Put(s)
	}
}

// copyAhead is [io.CopyN] for a chunked body that nobody has read, and leaves it unread. After [io.EOF], all of it can be read without waiting.
func (b *inlineBody) copyAhead(to io.Writer, n int64, timeout time.Duration) (int64, error) {
	if from, chunked := b.from.(*chunkedBody); !chunked || from.begun {
		return 0, errors.ErrUnsupported
	}
	c := b.conn
	if c.ahead.scout == nil {
		s := scouts.Get().(*scout)
		buffered, _ := c.in.Peek(c.in.Buffered())
		s.from, s.kept, c.ahead.scout = c.ahead.from, append(s.kept, buffered...), s
		c.in.Reset(&c.head)
	}
	defer c.ahead.releaseIfUsed()
	s := c.ahead.scout
	s.seen = 0
	s.in.Reset(s)
	_ = c.socket.SetDeadline(time.Now().Add(timeout)) // the next read fails, too
	n, err := io.CopyN(to, &chunkedBody{chunks: httputil.NewChunkedReader(s.in), in: s.in}, n)
	_ = c.socket.SetDeadline(time.Time{})
	return n, err
}

// PeekChunks implements [Filler].
func (b *inlineBody) PeekChunks(n int64, timeout time.Duration) (start []byte, ok bool) {
	var seen bytes.Buffer
	_, err := b.copyAhead(&seen, n, timeout)
	return seen.Bytes(), err == nil || err == io.EOF
}

// Chunks implements [Filler].
func (b *inlineBody) Chunks(most int64, timeout time.Duration) (document []byte, whole bool) {
	length, err := b.copyAhead(io.Discard, most+1, timeout)
	if err != io.EOF {
		return nil, false
	}
	document = make([]byte, length)
	for n, more := 0, 0; b.err == nil; n += more { // a read without room still finds the last chunk
		more, _ = b.Read(document[n:]) // b.err has the error
	}
	return document, b.err == io.EOF
}
