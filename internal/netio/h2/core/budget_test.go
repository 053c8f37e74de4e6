package core_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
)

func TestEachFloodEnds(t *testing.T) {
	unended := func(p *peer) { _ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: 3}) }
	bomb := slices.Repeat([]string{"a: " + strings.Repeat("a", 3000)}, 20)
	for name, test := range map[string]struct {
		first, each func(*peer)
		most        int // frames
	}{
		"PING":               {nil, func(p *peer) { _ = p.WritePing(false, [8]byte{}) }, 1000},
		"SETTINGS":           {nil, func(p *peer) { _ = p.WriteSettings(initialWindow(7)) }, 1000},
		"long SETTINGS":      {nil, func(p *peer) { _ = p.WriteSettings(make([]http2.Setting, 101)...) }, 1},
		"PRIORITY":           {nil, func(p *peer) { _ = p.WritePriority(9, http2.PriorityParam{}) }, 1000},
		"unknown frames":     {nil, func(p *peer) { _ = p.WriteRawFrame(0xbb, 0, 0, nil) }, 1000},
		"empty DATA":         {nil, func(p *peer) { _ = p.WriteData(1, false, nil) }, 1000},
		"padding":            {nil, func(p *peer) { _ = p.WriteDataPadded(1, false, nil, make([]byte, 255)) }, 1000},
		"DATA after a reset": {func(p *peer) { p.begun[0].Reset() }, func(p *peer) { _ = p.WriteData(1, false, []byte("a")) }, 3048},
		"tiny windows":       {func(p *peer) { p.begun[0].Send(answer(1 << 20)) }, func(p *peer) { _ = p.WriteWindowUpdate(1, 1) }, 1020},
		"empty CONTINUATION": {unended, func(p *peer) { _ = p.WriteContinuation(3, false, nil) }, 1000},
		"full CONTINUATION":  {unended, func(p *peer) { _ = p.WriteContinuation(3, false, bytes.Repeat([]byte{0x90}, 16<<10)) }, 6},
		"the same reset":     {nil, func(p *peer) { _ = p.WriteRSTStream(1, 0) }, 1000},
		"sent resets":        {nil, func(p *peer) { _ = p.WriteRSTStream(p.open(true), 0) }, 7000},
		"provoked resets":    {nil, func(p *peer) { _ = p.WriteWindowUpdate(p.open(true), 0) }, 6000},
		"resets by length":   {nil, func(p *peer) { _ = p.WriteData(p.open(false, "content-length: 1"), true, nil) }, 7000},
		"malformed requests": {nil, func(p *peer) { p.open(true, "A: 1") }, 2000},
		"too many streams":   {nil, func(p *peer) { p.open(true) }, 2640},
		"heads that expand":  {nil, func(p *peer) { p.open(true, bomb...) }, 2000},
	} {
		synctest.Test(t, func(t *testing.T) { // no time passes
			p := newPeer(initialWindow(0))
			if p.open(false); test.first != nil {
				test.first(p)
			}
			for p.frames = 0; p.err == nil && p.frames < test.most+10; {
				test.each(p)
			}
			pending := p.conn.Pending()
			if !strings.HasSuffix(p.heard(), "GOAWAY ENHANCE_YOUR_CALM") || pending > 20<<10 || len(p.begun) > 1+core.MaxAbandoned {
				t.Errorf("%s: %v after %d frames; %d bytes were pending, and %d requests have begun", name, p.err, p.frames, pending, len(p.begun))
			}
		})
	}
}

func TestABusyClientIsNoFlood(t *testing.T) {
	ping := func(p *peer) { _ = p.WritePing(false, [8]byte{}) }
	confirm := func(p *peer, n uint32) { _, _ = p.WriteWindowUpdate(0, n), p.WriteWindowUpdate(1, n) }
	for name, step := range map[string]func(*peer){
		"pings now and then":  func(p *peer) { ping(p); time.Sleep(time.Second / 40) },
		"confirms each event": func(p *peer) { p.begun[0].Send([]byte("a")); confirm(p, 1); ping(p) },
		"pings in its upload": func(p *peer) {
			_ = p.WriteData(1, false, make([]byte, 128))
			ping(p)
			_, _ = p.begun[0].TryRead(make([]byte, 128))
		},
		"uploads byte by byte": func(p *peer) { _ = p.WriteData(1, false, []byte("a")) },
		"cancels a lot": func(p *peer) {
			_, _ = p.WriteWindowUpdate(p.open(true), 1<<20), p.WriteRSTStream(p.last, http2.ErrCodeCancel)
			p.heard()
			p.begun[len(p.begun)-1].Finish()
			ping(p)
			time.Sleep(time.Second / 40)
		},
		"confirms in pieces": func(p *peer) {
			p.begun[0].Send(make([]byte, 2<<10))
			for range 8 {
				confirm(p, 256)
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPeer()
			p.open(false)
			p.begun[0].Send(answer(0))
			for range 1500 {
				step(p)
				p.heard()
			}
			if p.conn.Away() || p.begun[0].Err() != nil {
				t.Errorf("a client that %s: %v, %v", name, p.err, p.begun[0].Err())
			}
		})
	}
}
