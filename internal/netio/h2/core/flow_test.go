package core_test

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
)

func TestALargeDownloadStarvesNoStream(t *testing.T) {
	for scarce, window := range map[string]uint32{"the window": 1, "the socket": 1 << 30} {
		p := newPeer(initialWindow(1 << 30))
		_ = p.WriteWindowUpdate(0, window)
		p.open(true)
		p.open(true)
		p.begun[0].Send(answer(1 << 20))
		p.begun[1].Send(answer(10))
		_ = p.WriteWindowUpdate(0, 2*core.FrameSize)
		if got := p.heard(); !strings.Contains(got, "HEADERS 3, DATA 1 16384, DATA 3 10, DATA 1") {
			t.Errorf("if %s is scarce: %.300s", scarce, got)
		}
	}
}

func TestAnAnswerKeepsWithinBothWindows(t *testing.T) {
	p := newPeer(initialWindow(10))
	p.open(true)
	p.begun[0].Send(answer(65536))
	p.hears(t, "HEADERS 1, DATA 1 10")
	_, _ = p.WriteSettings(initialWindow(4)), p.WriteWindowUpdate(1, 7)
	p.hears(t, "SETTINGS 0, DATA 1 1")
	_ = p.WriteSettings(initialWindow(1 << 20))
	p.heard()
	_ = p.WriteWindowUpdate(0, 100)
	p.begun[0].Finish()
	p.hears(t, "DATA 1 1 end")
}

func (p *peer) upload(id uint32, size int) {
	for range size / core.FrameSize {
		_ = p.WriteData(id, false, make([]byte, core.FrameSize))
	}
}

func TestAnUploadWaitsWithinItsWindow(t *testing.T) {
	p := newPeer()
	p.upload(p.open(false), 48<<10)
	p.hears(t, "")
	_, _ = p.begun[0].TryRead(make([]byte, 5))
	p.hears(t, "WINDOW_UPDATE 1 196614")
	p.upload(1, 208<<10)
	_ = p.WriteData(1, false, make([]byte, 6))
	p.hears(t, "RST_STREAM 1 FLOW_CONTROL_ERROR, WINDOW_UPDATE 0 262144")
}

func TestUploadsThatWaitLeaveRoomForEachOther(t *testing.T) {
	p := newPeer()
	for i := range core.MaxStreams {
		id := p.open(false)
		p.upload(id, 48<<10)
		_, _ = p.begun[i].TryRead(make([]byte, 1))
		if widened := strings.Contains(p.heard(), fmt.Sprintf("WINDOW_UPDATE %d 196610", id)); widened != (i < 16) {
			t.Fatalf("upload %d has a wide window: %t", i, widened)
		} else if widened {
			p.upload(id, 192<<10)
		}
		_ = p.WriteData(id, false, make([]byte, core.FrameSize-1))
	}
	if got := p.heard(); p.err != nil || strings.Contains(got, "FLOW_CONTROL") {
		t.Errorf("%v, %s", p.err, got)
	}
}

func TestDiscardedBytesReturnToTheWindow(t *testing.T) {
	for how, discard := range map[string]func(*peer, uint32){
		"cancelled": func(p *peer, id uint32) { p.upload(id, 48<<10); _ = p.WriteRSTStream(id, http2.ErrCodeCancel) },
		"dropped":   func(p *peer, id uint32) { p.begun[id/2].Finish(); p.upload(id, 64<<10) },
		"padding": func(p *peer, _ uint32) {
			for range 256 {
				_ = p.WriteDataPadded(1, false, []byte("a"), make([]byte, 255))
			}
		},
	} {
		p := newPeer()
		for range 20 {
			discard(p, p.open(false))
		}
		if got := p.heard(); p.err != nil || strings.Contains(got, "FLOW_CONTROL") {
			t.Errorf("%s: %v, %s", how, p.err, got)
		}
	}
}
