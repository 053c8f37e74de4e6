//go:build linux

package scorecard_test

import (
	"bytes"
	"io"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A meter counts on the wire what a registry is asked, and the bytes that it sends.
type meter struct{ calls, bytes atomic.Int64 }

func (m *meter) take() cost { return cost{int(m.calls.Swap(0)), int(m.bytes.Swap(0))} }

func (m *meter) tap(client, server io.Writer) (toClient, toServer io.Writer) {
	return relay.WriterFunc(func(p []byte) (int, error) {
		m.bytes.Add(int64(len(p)))
		return client.Write(p)
	}), io.MultiWriter(&callCounter{calls: &m.calls}, server)
}

const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// startOfCall matches the first line of a request of HTTP/1.1, or of a Redis command.
var startOfCall = regexp.MustCompile(`( HTTP/1\.1|^\*\d+)\r\n$`)

// A callCounter reads what a client sends on one connection. In HTTP/2, a call is a HEADERS frame.
type callCounter struct {
	calls   *atomic.Int64
	http2   bool
	pending []byte
}

func (c *callCounter) Write(p []byte) (int, error) {
	c.pending = append(c.pending, p...)
	for {
		size, isCall := c.next()
		if size == 0 || size > len(c.pending) {
			return len(p), nil
		}
		c.http2 = c.http2 || string(c.pending[:size]) == http2Preface
		c.pending = c.pending[size:]
		if isCall {
			c.calls.Add(1)
		}
	}
}

// next returns the size of the first line or frame, or 0 if that is not known yet.
func (c *callCounter) next() (size int, isCall bool) {
	const frameHead, headersFrame = 9, 1
	switch b := c.pending; {
	case c.http2 && len(b) < frameHead:
		return 0, false
	case c.http2:
		return frameHead + int(b[0])<<16 + int(b[1])<<8 + int(b[2]), b[3] == headersFrame
	case bytes.HasPrefix(b, []byte("PRI ")):
		return len(http2Preface), false
	default:
		size = bytes.IndexByte(b, '\n') + 1
		return size, startOfCall.Match(b[:size])
	}
}

func TestTheMeterCountsCallsThatArriveInPieces(t *testing.T) {
	const headers, data = "\x00\x00\x02\x01\x04\x00\x00\x00\x01ab", "\x00\x00\x04\x00\x01\x00\x00\x00\x01*1\r\n"
	for _, twoCalls := range []string{
		"PUT /a HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}GET /b HTTP/1.1\r\n\r\n",
		"*1\r\n$4\r\nPING\r\n*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n",
		http2Preface + headers + data + headers,
	} {
		var m meter
		toClient, toServer := m.tap(io.Discard, io.Discard)
		for _, b := range []byte(twoCalls) {
			_, _ = toServer.Write([]byte{b}) // Discard does not fail
		}
		_, _ = io.WriteString(toClient, "yes")
		if got := m.take(); got != (cost{2, 3}) {
			t.Errorf("%q: %d calls and %d bytes, want 2 and 3", twoCalls, got.calls, got.bytes)
		}
	}
}
