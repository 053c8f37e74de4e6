package core_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
)

const maxHead = 40 << 10

// A peer is both the client and the port of a connection. Each frame that it writes is received at once.
type peer struct {
	*http2.Framer
	conn     *core.Conn
	up, down bytes.Buffer
	reader   core.Reader
	block    bytes.Buffer
	encoder  *hpack.Encoder

	last   uint32
	frames int // received
	pinged [8]byte
	begun  []*core.Stream
	err    error
}

func newPeer(settings ...http2.Setting) *peer {
	p := &peer{}
	p.Framer, p.reader, p.encoder = http2.NewFramer(p, &p.down), core.NewReader(&p.up), hpack.NewEncoder(&p.block)
	p.AllowIllegalWrites, p.ReadMetaHeaders = true, hpack.NewDecoder(4096, nil)
	p.conn = core.New(maxHead, func(s *core.Stream) { p.begun = append(p.begun, s) })
	_ = p.WriteSettings(settings...)
	p.heard()
	return p
}

func (p *peer) Write(frame []byte) (int, error) {
	if p.err != nil {
		return 0, p.err
	}
	p.frames++
	p.up.Write(frame)
	var f http2.Frame
	if f, p.err = p.reader.Next(); p.err == nil {
		p.err = p.conn.Receive(f)
	}
	if p.err != nil {
		p.conn.Close(p.err)
	}
	return len(frame), nil
}

func initialWindow(n uint32) http2.Setting {
	return http2.Setting{ID: http2.SettingInitialWindowSize, Val: n}
}

var put = []string{":method: PUT", ":scheme: https", ":path: /"}

func (p *peer) headers(id uint32, end bool, fields ...string) {
	p.block.Reset()
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		_ = p.encoder.WriteField(hpack.HeaderField{Name: name, Value: value})
	}
	_ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: p.block.Bytes(), EndHeaders: true, EndStream: end})
}

func (p *peer) open(end bool, fields ...string) uint32 {
	p.last = (p.last + 1) | 1
	p.headers(p.last, end, append(put, fields...)...)
	return p.last
}

func answer(size int) []byte { return append([]byte("HTTP/1.1 200 OK\r\n\r\n"), make([]byte, size)...) }

// heard takes all batches, and describes their frames.
func (p *peer) heard() string {
	for b := p.conn.Take(); b != nil; b = p.conn.Take() {
		p.down.Write(b.Bytes)
		b.Release()
	}
	var list []string
	for {
		frame, err := p.ReadFrame()
		if err == io.EOF {
			return strings.Join(list, ", ")
		} else if err != nil {
			panic(fmt.Sprint("the server has sent a bad frame: ", err))
		}
		text := fmt.Sprint(frame.Header().Type, frame.Header().StreamID)
		switch f := frame.(type) {
		case *http2.DataFrame:
			text += fmt.Sprint(" ", f.Length)
		case *http2.WindowUpdateFrame:
			text += fmt.Sprint(" ", f.Increment)
		case *http2.RSTStreamFrame:
			text += " " + f.ErrCode.String()
		case *http2.PingFrame:
			p.pinged = f.Data
		case *http2.GoAwayFrame:
			text = "GOAWAY " + f.ErrCode.String()
		}
		if f, ok := frame.(interface{ StreamEnded() bool }); ok && f.StreamEnded() {
			text += " end"
		}
		list = append(list, text)
	}
}

func (p *peer) hears(t *testing.T, want string) {
	t.Helper()
	if got := p.heard(); got != want {
		t.Errorf("the client hears %q, want %q", got, want)
	}
}
