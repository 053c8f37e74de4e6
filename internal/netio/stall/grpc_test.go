package stall_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/stall"
)

// A caller is a client of gRPC, whose frames reach the server in pieces of one size.
type caller struct {
	net.Conn
	*client
	sends, gets *http2.Framer
	wire        bytes.Buffer
	served      net.Conn
	piece       int
	hangUp      func()
}

func (c *caller) Read(b []byte) (int, error)  { return c.wire.Read(b) }
func (c *caller) Write(b []byte) (int, error) { return len(b), nil }
func (c *caller) Close() error                { return nil }

func call(t *testing.T, of *client, piece int) *caller {
	ctx, cancel := context.WithCancel(t.Context())
	c := &caller{client: of, piece: piece, hangUp: cancel}
	c.served = of.GRPC(ctx, c)
	c.sends, c.gets = http2.NewFramer(&c.wire, nil), http2.NewFramer(c.served, nil)
	c.wire.WriteString(http2.ClientPreface)
	c.do(c.sends.WriteSettings())
	return c
}

// do lets the server read what the client has sent.
func (c *caller) do(err error) {
	for b := make([]byte, c.piece); err == nil && c.wire.Len() > 0; {
		_, err = c.served.Read(b)
	}
	if err != nil {
		panic(err)
	}
}

func head(stream uint32, isLast bool) http2.HeadersFrameParam {
	return http2.HeadersFrameParam{StreamID: stream, BlockFragment: []byte{0x83}, EndHeaders: true, EndStream: isLast}
}

// message returns the first bytes of a message.
func message(length, sent int) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(length)), make([]byte, sent)...)
}

func TestAClientOfGRPCCountsOnlyWhileItOwesSomething(t *testing.T) {
	for _, piece := range []int{1, 7, 32 << 10} {
		synctest.Test(t, func(t *testing.T) {
			b, all := clients(1)
			c := call(t, all[0], piece)
			after := func(what string, err error, counts bool) {
				t.Helper()
				c.do(err)
				synctest.Wait()
				if held, _ := b.Stats(); held > 0 != counts {
					t.Errorf("in pieces of %d, after %s: %d bytes", piece, what, held)
				}
			}
			after("the preface", nil, false)
			after("a head", c.sends.WriteHeaders(head(1, false)), true)
			after("a request without its end", c.sends.WriteData(1, false, message(9, 9)), true)
			after("its end", c.sends.WriteData(1, true, nil), false)

			after("a head", c.sends.WriteHeaders(head(3, false)), true)
			after("the answer on a stream", c.gets.WriteHeaders(head(3, false)), false)
			after("an empty message and a whole one", c.sends.WriteData(3, false, append(message(0, 0), message(9, 9)...)), false)
			after("a part of a length", c.sends.WriteData(3, false, message(9, 0)[:2]), true)
			after("a part of a message", c.sends.WriteDataPadded(3, false, message(9, 4)[2:], make([]byte, 5)), true)
			after("its rest", c.sends.WriteDataPadded(3, false, make([]byte, 5), make([]byte, 3)), false)
			after("a part of a message", c.sends.WriteData(3, false, message(9, 1)), true)
			after("the client's reset", c.sends.WriteRSTStream(3, http2.ErrCodeCancel), false)

			after("a head", c.sends.WriteHeaders(head(5, false)), true)
			after("the server's refusal", c.gets.WriteHeaders(head(5, true)), false)
			after("what was on its way", c.sends.WriteData(5, false, message(9, 1)), false)
			after("a head", c.sends.WriteHeaders(head(7, false)), true)
			after("the server's reset", c.gets.WriteRSTStream(7, http2.ErrCodeRefusedStream), false)

			after("a part of a head", c.sends.WriteHeaders(http2.HeadersFrameParam{StreamID: 9, BlockFragment: []byte{0x83}, EndStream: true}), true)
			after("its rest", c.sends.WriteContinuation(9, true, []byte{0x86}), false)
			after("a head", c.sends.WriteHeaders(head(11, false)), true)
			after("a part of a frame", c.wire.WriteByte(0), true)
			c.hangUp()
			after("the connection's end", nil, false)
		})
	}
}

func TestStalledStreamsCostOneConnectionAndSpareAnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, all := clients(3)
		idle, uploads, stalls := call(t, all[0], 32<<10), call(t, all[1], 32<<10), call(t, all[2], 32<<10)
		idle.do(idle.sends.WriteHeaders(head(1, false)))
		idle.do(idle.gets.WriteHeaders(head(1, false)))
		uploads.do(uploads.sends.WriteHeaders(head(1, false)))
		uploads.do(uploads.sends.WriteData(1, false, message(10<<20, 0)))
		for stream := uint32(1); stream < 60; stream += 2 {
			pass(200 * time.Millisecond)
			for range 4 {
				uploads.do(uploads.sends.WriteData(1, false, make([]byte, 16<<10)))
			}
			stalls.do(stalls.sends.WriteHeaders(head(stream, false)))
			stalls.do(stalls.sends.WriteData(stream, false, message(1<<20, 1000)))
		}
		synctest.Wait()
		if _, dropped := b.Stats(); dropped != 1 || !stalls.closed.Load() || idle.closed.Load() || uploads.closed.Load() {
			t.Errorf("%d are dropped; the stalled one: %t", dropped, stalls.closed.Load())
		}
	})
}

func TestAFloodOfSmallStreamsSparesAnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := stall.NewBudget(func() int { return 32 << 20 })
		dial := func() *caller {
			c := new(client)
			c.Client = b.Client(c)
			return call(t, c, 32<<10)
		}
		uploads := dial()
		uploads.do(uploads.sends.WriteHeaders(head(1, false)))
		uploads.do(uploads.sends.WriteData(1, false, message(10<<20, 0)))
		for range 30 {
			for range 4 {
				uploads.do(uploads.sends.WriteData(1, false, make([]byte, 16<<10)))
			}
			pass(10 * time.Millisecond)
			stalls := dial()
			for stream := uint32(1); stream < 200; stream += 2 {
				stalls.do(stalls.sends.WriteHeaders(head(stream, false)))
			}
		}
		synctest.Wait()
		if held, dropped := b.Stats(); dropped == 0 || held < b.Limit()*3/4 || uploads.closed.Load() {
			t.Errorf("%d are dropped, and %d bytes are left; the upload is closed: %t", dropped, held, uploads.closed.Load())
		}
	})
}

func TestTinyFramesDoNotGetPastTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, all := clients(1)
		c := call(t, all[0], 32<<10)
		c.do(c.sends.WriteHeaders(head(1, false)))
		c.do(c.sends.WriteData(1, false, message(1<<20, 0)))
		for range stall.Overhead / 8 {
			c.do(c.sends.WriteData(1, false, []byte{0}))
		}
		if synctest.Wait(); !c.closed.Load() {
			t.Error("the connection is open")
		}
	})
}
