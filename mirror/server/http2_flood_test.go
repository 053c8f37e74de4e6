package server_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/testkit"
)

// flood repeats frames on a new connection until that or ctx ends. next gets the id of an unused stream.
func (n *secureNode) flood(ctx context.Context, next func(f *http2.Framer, id uint32)) {
	conn := must(tls.Dial("tcp", n.Addr(), &tls.Config{RootCAs: n.trust, NextProtos: []string{"h2"}}))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.NetConn().Close() })
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, conn)
	}()
	out := bytes.NewBufferString(http2.ClientPreface)
	frames := http2.NewFramer(out, nil)
	_ = frames.WriteSettings()
	for id := uint32(1); ctx.Err() == nil; id += 2 {
		if next(frames, id); out.Len() > 4<<10 {
			_, _ = out.WriteTo(conn) // the reader sees the end too
		}
	}
}

func TestOtherConnectionsAreServedDuringAFlood(t *testing.T) {
	get := []byte("\x82\x87\x84\x01\x09127.0.0.1") // GET https://127.0.0.1/ in HPACK
	for name, next := range map[string]func(f *http2.Framer, id uint32){
		"PING":     func(f *http2.Framer, _ uint32) { _ = f.WritePing(false, [8]byte{}) },
		"SETTINGS": func(f *http2.Framer, _ uint32) { _ = f.WriteSettings() },
		"resets": func(f *http2.Framer, id uint32) {
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: get, EndStream: true, EndHeaders: true})
			_ = f.WriteRSTStream(id, http2.ErrCodeCancel)
		},
		"CONTINUATION": func(f *http2.Framer, id uint32) {
			if id == 1 {
				_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: get})
			}
			_ = f.WriteContinuation(1, false, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := startHTTP2(t, answers("a", forAnHour))
			ctx, stop := context.WithTimeout(t.Context(), testkit.Patience)
			var floods sync.WaitGroup
			defer floods.Wait()
			defer stop()
			var ended atomic.Int32
			for range 4 {
				floods.Go(func() {
					for ; ctx.Err() == nil; ended.Add(1) {
						n.flood(ctx, next)
					}
				})
			}
			for ended.Load() < 4 {
				earlier, later := n.askOn(n.two, "GET /", nil), n.connect(false)
				if got := n.askOn(later, "GET /", nil); earlier.body != "a" || got.body != "a" {
					t.Fatalf("HTTP/2 gets %q, and a new connection %q", earlier.body, got.body)
				}
				later.Close()
			}
			if ctx.Err() != nil {
				t.Error("the node has not ended the floods, or has answered only after them")
			}
		})
	}
}
