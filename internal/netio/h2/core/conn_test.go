package core_test

import (
	"bytes"
	"regexp"
	"testing"

	"golang.org/x/net/http2"
)

var wellFormed = regexp.MustCompile(`^[^\x00- ]+ [^\x00- ]+ HTTP/1\.1\r\n([^\x00- :]+: [^\x00\r\n]*\r\n)*$`)

// An input has frames with one byte each for length, type, flags and stream. Types from 12 on are steps of the port.
func FuzzFrames(f *testing.F) {
	const get = "\x82\x87\x84\x40\x01a\x01b"
	f.Add([]byte("\x08\x01\x05\x01" + get + "\x00\x0c\x09\x00\x00\x0e\x00\x00"))
	f.Add([]byte("\x08\x01\x00\x01" + get + "\x01\x09\x04\x01\xbe\x02\x00\x00\x01ab\x00\x0d\x00\x00\x01\x01\x05\x01\xbe\x04\x03\x00\x01\x00\x00\x00\x08"))
	f.Add([]byte("\x06\x04\x00\x00\x00\x04\x00\x00\x00\x01\x08\x01\x04\x03" + get + "\x00\x0c\xff\x00\x04\x08\x00\x03\x00\x01\x00\x00\x00\x0f\x00\x00"))
	f.Fuzz(func(t *testing.T, input []byte) {
		p := newPeer()
		finish := func() {
			s := p.begun[0]
			if s.Refusal == nil && (!wellFormed.Match(s.Head) || bytes.Contains(s.Head, []byte("\nTransfer-Encoding:"))) {
				t.Errorf("the port has got %q", s.Head)
			}
			p.begun = p.begun[1:]
			s.Finish()
		}
		for in := bytes.NewBuffer(input); in.Len() >= 4; {
			h := in.Next(4)
			switch kind, payload := h[1]%16, in.Next(int(h[0])); {
			case kind < 12:
				_ = p.WriteRawFrame(http2.FrameType(kind), http2.Flags(h[2]), uint32(h[3]%16), payload)
			case kind == 15 || len(p.begun) == 0:
				p.heard()
			case kind == 14:
				finish()
			case kind == 13:
				_, _ = p.begun[0].TryRead(make([]byte, h[2]))
			case p.begun[0].Queued() == 0:
				p.begun[0].Send(answer(int(h[2]) * 400))
			}
		}
		for p.conn.Close(nil); len(p.begun) > 0; finish() {
			if p.begun[0].Err() == nil {
				t.Error("a stream has outlasted its connection")
			}
		}
		if p.heard(); p.conn.Busy() {
			t.Error("the connection waits for a stream that the port does not have")
		}
	})
}
