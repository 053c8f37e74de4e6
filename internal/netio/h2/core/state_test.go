package core_test

import (
	"testing"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
)

func TestEachFrameInEachState(t *testing.T) {
	frames := []struct {
		name string
		send func(*peer)
	}{
		{"trailers", func(p *peer) { p.headers(1, true, "sum: 1") }},
		{"data", func(p *peer) { _ = p.WriteData(1, false, []byte("a")) }},
		{"reset", func(p *peer) { _ = p.WriteRSTStream(1, http2.ErrCodeCancel) }},
		{"window", func(p *peer) { _ = p.WriteWindowUpdate(1, 1) }},
		{"window of 0", func(p *peer) { _ = p.WriteWindowUpdate(1, 0) }},
		{"window too wide", func(p *peer) { _ = p.WriteWindowUpdate(1, 1<<31-1) }},
	}
	const fatal, bad, late, flow = "GOAWAY PROTOCOL_ERROR", "RST_STREAM 1 PROTOCOL_ERROR", "RST_STREAM 1 STREAM_CLOSED", "RST_STREAM 1 FLOW_CONTROL_ERROR"
	finish := func(p *peer) { p.begun[0].Send(answer(1)); p.begun[0].Finish() }
	for state, test := range map[string]struct {
		reach func(*peer)
		want  [6]string
	}{
		"idle":                {func(*peer) {}, [6]string{bad, fatal, fatal, fatal, fatal, fatal}},
		"open":                {func(p *peer) { p.open(false) }, [6]string{"", "", "", "", bad, flow}},
		"half-closed":         {func(p *peer) { p.open(true) }, [6]string{late, late, "", "", bad, flow}},
		"answered":            {func(p *peer) { p.open(true); finish(p) }, [6]string{fatal, late}},
		"skipped":             {func(p *peer) { p.headers(3, true, put...) }, [6]string{fatal, late}},
		"reset by the client": {func(p *peer) { _ = p.WriteRSTStream(p.open(false), 0) }, [6]string{fatal, late}},
		"reset by the port":   {func(p *peer) { p.open(false); p.begun[0].Reset() }, [6]string{}},
		"answered early":      {func(p *peer) { p.open(false); finish(p) }, [6]string{}},
		"malformed":           {func(p *peer) { p.open(false, "content-length: -1") }, [6]string{}},
		"after GOAWAY":        {func(p *peer) { p.conn.GoAway(); p.open(false) }, [6]string{}},
	} {
		for i, frame := range frames {
			p := newPeer()
			test.reach(p)
			p.heard()
			frame.send(p)
			if got := p.heard(); got != test.want[i] {
				t.Errorf("%s, %s: got %q, want %q", state, frame.name, got, test.want[i])
			}
		}
	}
}

func TestAStreamThatWasResetHoldsUpNoOther(t *testing.T) {
	p := newPeer()
	for range core.MaxStreams + 1 {
		p.open(true)
	}
	p.hears(t, "RST_STREAM 257 REFUSED_STREAM")
	_ = p.WriteRSTStream(1, http2.ErrCodeCancel)
	if p.open(true); len(p.begun) != core.MaxStreams+1 {
		t.Fatalf("the port has %d streams", len(p.begun))
	}
	p.begun[core.MaxStreams].Send(answer(1))
	p.begun[core.MaxStreams].Finish()
	p.hears(t, "HEADERS 259, DATA 259 1 end")
}

func TestAnUploadIsResetOnlyOnceTheClientHasTheEarlyAnswer(t *testing.T) {
	p := newPeer()
	p.open(false)
	p.open(false)
	p.begun[0].Send(answer(1))
	p.begun[0].Finish()
	p.hears(t, "HEADERS 1, DATA 1 1 end, PING 0")
	_ = p.WritePing(true, [8]byte{3: 3})
	p.hears(t, "")
	_ = p.WritePing(true, p.pinged)
	_ = p.WritePing(true, p.pinged)
	p.hears(t, "RST_STREAM 1 NO_ERROR")
}

func TestAnUploadMayEndTooEarlyOnlyAfterItsAnswerHasBegun(t *testing.T) {
	p := newPeer()
	answered, other := p.open(false, "content-length: 9"), p.open(false, "content-length: 9")
	p.begun[0].Send(answer(0))
	_ = p.WriteData(answered, true, nil)
	_ = p.WriteData(other, true, nil)
	p.hears(t, "HEADERS 1, RST_STREAM 3 PROTOCOL_ERROR")
	if n, err := p.begun[0].TryRead(make([]byte, 9)); n > 0 || err != nil {
		t.Errorf("the upload seems to end: %d bytes, %v", n, err)
	}
	p.begun[0].Send([]byte("rest"))
	p.begun[0].Finish()
	p.hears(t, "DATA 1 4 end")
}

func TestARequestThatCrossesTheWarningIsAnswered(t *testing.T) {
	p := newPeer()
	p.conn.Warn()
	p.conn.Warn()
	p.open(true)
	p.hears(t, "GOAWAY NO_ERROR, PING 0")
	_ = p.WritePing(true, p.pinged)
	p.hears(t, "GOAWAY NO_ERROR")
	if p.open(true); len(p.begun) != 1 {
		t.Errorf("the port has %d streams, want the one from before the client knew", len(p.begun))
	}
}
