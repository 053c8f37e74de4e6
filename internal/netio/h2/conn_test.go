package h2_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/netio/h2"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var limits = h2.Limits{Header: 8 << 10, Read: 5 * time.Second, Write: 30 * time.Second, Idle: time.Hour}

// A client writes frames as they are, and notes what comes back. It needs simulated time.
type client struct {
	*http2.Framer
	conn    net.Conn
	stop    context.CancelFunc
	served  atomic.Bool // Serve has returned
	deaf    atomic.Bool // it reads no further frame
	last    uint32
	block   bytes.Buffer
	encoder *hpack.Encoder

	// These may be read after synctest.Wait.
	replies map[uint32]*reply
	away    bool          // GOAWAY has come
	why     http2.ErrCode // of the last one
}

type reply struct {
	header     http.Header
	body       []byte
	end, reset bool
}

func poolOf(t *testing.T) *workers.Pool { return workers.New(new(sync.WaitGroup), t.Context().Done()) }

func connect(t *testing.T, answer func(*h2.Stream), settings ...http2.Setting) *client {
	return connectTo(t, func(serving context.Context, far net.Conn) { h2.Serve(serving, far, limits, poolOf(t), answer) }, settings...)
}

func connectTo(t *testing.T, serve func(context.Context, net.Conn), settings ...http2.Setting) *client {
	near, far := net.Pipe()
	serving, stop := context.WithCancel(context.Background())
	c := &client{Framer: http2.NewFramer(near, near), conn: near, stop: stop, replies: map[uint32]*reply{}}
	c.encoder, c.ReadMetaHeaders = hpack.NewEncoder(&c.block), hpack.NewDecoder(4096, nil)
	go func() {
		serve(serving, far)
		c.served.Store(true)
	}()
	go c.listen()
	t.Cleanup(func() { near.Close() })
	_, _ = io.WriteString(near, http2.ClientPreface)
	_ = c.WriteSettings(settings...)
	synctest.Wait()
	return c
}

func (c *client) listen() {
	for !c.deaf.Load() {
		frame, err := c.ReadFrame()
		if err != nil {
			return
		}
		r := c.reply(frame.Header().StreamID)
		switch f := frame.(type) {
		case *http2.MetaHeadersFrame:
			for _, field := range f.Fields {
				r.header[field.Name] = append(r.header[field.Name], field.Value)
			}
			r.end = f.StreamEnded()
		case *http2.DataFrame:
			r.body, r.end = append(r.body, f.Data()...), f.StreamEnded()
		case *http2.RSTStreamFrame:
			r.reset = r.reset || !r.end
		case *http2.GoAwayFrame:
			c.away, c.why = true, f.ErrCode
		}
	}
}

func (c *client) reply(id uint32) *reply {
	if c.replies[id] == nil {
		c.replies[id] = &reply{header: http.Header{}}
	}
	return c.replies[id]
}

// open begins a stream with a request such as "GET /a", and fields such as "accept: */*".
func (c *client) open(request string, end bool, fields ...string) uint32 {
	method, path, _ := strings.Cut(request, " ")
	block := c.encode(slices.Concat([]string{":method: " + method, ":path: " + path, ":scheme: https", ":authority: shop.example"}, fields))
	c.last = (c.last + 1) | 1
	_ = c.WriteHeaders(http2.HeadersFrameParam{StreamID: c.last, BlockFragment: block, EndHeaders: true, EndStream: end})
	synctest.Wait()
	return c.last
}

func (c *client) encode(fields []string) []byte {
	c.block.Reset()
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		_ = c.encoder.WriteField(hpack.HeaderField{Name: name, Value: value})
	}
	return c.block.Bytes()
}

func (c *client) get(fields ...string) *reply { return c.reply(c.open("GET /", true, fields...)) }

// sleep shows the race detector that what the test has read so far comes before the next frames.
func (c *client) sleep(d time.Duration) {
	_ = c.WritePing(false, [8]byte{})
	time.Sleep(d)
}

func says(answer string) func(*h2.Stream) {
	return func(s *h2.Stream) { _, _ = io.WriteString(s, answer) }
}

const ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

func requestOf(t *testing.T, s *h2.Stream) *http.Request {
	r, err := http.ReadRequest(bufio.NewReader(s))
	if err != nil {
		t.Errorf("no request of HTTP/1.1: %v", err)
		return &http.Request{Body: http.NoBody}
	}
	return r
}

func TestOnlyHandshakesForHTTPGetTheOffer(t *testing.T) {
	web, other := &tls.Config{NextProtos: []string{"http/1.1"}}, &tls.Config{NextProtos: []string{"acme-tls/1"}}
	if got := h2.Offer(web, false).NextProtos; !slices.Equal(got, []string{"h2", "http/1.1"}) || len(web.NextProtos) != 1 {
		t.Errorf("the offer has %q, and the original %q", got, web.NextProtos)
	}
	if got := h2.Offer(web, true).NextProtos; !slices.Equal(got, []string{"http/1.1", "h2"}) {
		t.Errorf("a port that drains offers %q", got)
	}
	if got := h2.Offer(other, false).NextProtos; len(got) != 1 {
		t.Errorf("a challenge is offered %q", got)
	}
}

func TestResetStreamsBeginOnlyBoundedWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running, told atomic.Int32
		release := make(chan struct{})
		c := connect(t, func(s *h2.Stream) {
			running.Add(1)
			<-s.Context().Done()
			told.Add(1)
			<-release
		})
		for range 2 * h2.MaxAbandoned {
			_ = c.WriteRSTStream(c.open("GET /", true), http2.ErrCodeCancel)
		}
		c.conn.Close()
		synctest.Wait()
		if running.Load() != h2.MaxAbandoned || told.Load() != h2.MaxAbandoned || !c.away || c.served.Load() {
			t.Errorf("%d requests run, and %d know of their reset; Serve has returned: %v", running.Load(), told.Load(), c.served.Load())
		}
		close(release)
		if synctest.Wait(); !c.served.Load() {
			t.Error("Serve has not returned after the last request")
		}
	})
}

func TestAConnectionWithManyResetsTakesNoFurtherStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var began atomic.Int32
		c := connect(t, func(s *h2.Stream) {
			began.Add(1)
			<-s.Context().Done()
		})
		cancel := func(streams int) {
			for range streams {
				_ = c.WriteRSTStream(c.open("GET /", true), http2.ErrCodeCancel)
				synctest.Wait()
			}
		}
		cancel(600)
		time.Sleep(time.Minute)
		if cancel(600); c.away {
			t.Error("a client that cancels a page in each minute has lost its connection")
		}
		if cancel(600); !c.away || began.Load() > 1610 {
			t.Errorf("GOAWAY has come: %v; %d requests have begun", c.away, began.Load())
		}
	})
}

func TestAStopLetsTheStreamsUnderWayEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, func(s *h2.Stream) {
			time.Sleep(time.Minute)
			says(ok)(s)
		})
		r := c.get()
		c.stop()
		if synctest.Wait(); c.away || c.served.Load() {
			t.Errorf("GOAWAY has come: %v; Serve has returned: %v", c.away, c.served.Load())
		}
		c.sleep(2 * time.Minute)
		if synctest.Wait(); string(r.body) != "ok" || !r.end || !c.away || !c.served.Load() {
			t.Errorf("%+v; Serve has returned: %v", r, c.served.Load())
		}
	})
}

func TestAClientThatIgnoresGoAwayIsServedForOnlyASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, func(s *h2.Stream) { s.GoAway(); says(ok)(s) })
		if c.get(); !c.away || !c.get().end {
			t.Errorf("no answer to a request that crosses GOAWAY, which has come: %v", c.away)
		}
		time.Sleep(time.Second)
		if synctest.Wait(); c.get().end {
			t.Error("a later request is answered")
		}
	})
}

func TestSilentConnectionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		began := time.Now()
		if h2.Serve(t.Context(), far, limits, poolOf(t), says(ok)); time.Since(began) != limits.Read {
			t.Errorf("a connection without a preface has lasted %s", time.Since(began))
		}
		c := connect(t, says(ok))
		c.get()
		time.Sleep(limits.Idle + time.Minute)
		if synctest.Wait(); !c.away || !c.served.Load() {
			t.Errorf("after the idle time, GOAWAY has come: %v; Serve has returned: %v", c.away, c.served.Load())
		}
	})
}

func TestASpaceCannotMoveThePartsOfTheRequestLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, says(ok))
		if r := c.reply(c.open("GET /a HTTP/1.0", true)); !slices.Equal(r.header[":status"], []string{"400"}) {
			t.Errorf("%+v", r)
		}
		if r := c.get("a: b\r\nAuthorization: c"); !r.reset {
			t.Errorf("with a line end in a value: %+v", r)
		}
	})
}

func TestWhatIsPendingLeavesBeforeTheConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, func(s *h2.Stream) { _, _ = io.Copy(io.Discard, s) })
		c.deaf.Store(true)
		_ = c.WritePing(false, [8]byte{1}) // the last frame that the client reads for now
		synctest.Wait()
		_ = c.WritePing(false, [8]byte{2}) // its answer blocks the wire
		synctest.Wait()
		_ = c.WriteWindowUpdate(7, 1) // for a stream that never began, which ends the connection
		time.Sleep(limits.Write / 2)
		c.deaf.Store(false)
		if c.listen(); !c.away {
			t.Error("the client has not heard why the connection ends")
		}
	})
}

func TestAClientThatReadsNothingIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var answered atomic.Int32
		c := connect(t, func(s *h2.Stream) {
			answered.Add(1)
			says("HTTP/1.1 204 No Content\r\nSet-Cookie: " + strings.Repeat("a", 4<<10) + "\r\n\r\n")(s)
		})
		c.deaf.Store(true)
		for range 100 {
			c.open("GET /", true)
		}
		if answered.Load() > 40 || !c.served.Load() {
			t.Errorf("%d heads have waited for the client; Serve has returned: %v", answered.Load(), c.served.Load())
		}
	})
}

func TestAFloodEndsItsConnectionAndItsStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, func(s *h2.Stream) { <-s.Context().Done() })
		c.get()
		for range 1010 {
			_ = c.WritePing(false, [8]byte{})
		}
		time.Sleep(2 * time.Second)
		if synctest.Wait(); c.why != http2.ErrCodeEnhanceYourCalm || !c.served.Load() {
			t.Errorf("GOAWAY has said %v; Serve has returned: %v", c.why, c.served.Load())
		}
	})
}

// The kernel may still hold the end of a download, which a frame to a closed socket would discard.
func TestAfterItsLastAnswerAConnectionWaitsForTheClientToClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, says(ok))
		c.get()
		c.stop()
		for range 3 {
			time.Sleep(limits.Write / 4)
			if err := c.WriteWindowUpdate(0, 1); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(limits.Write / 2)
		if synctest.Wait(); !c.served.Load() {
			t.Error("the client keeps the connection for ever")
		}
	})
}

func TestAHeadFarBeyondTheLimitGets431(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, says(ok))
		field := "a: " + strings.Repeat("a", 3000)
		if r := c.get(slices.Repeat([]string{field}, 20)...); !slices.Equal(r.header[":status"], []string{"431"}) || string(c.get(field).body) != "ok" {
			t.Errorf("%+v, and then %+v", r, c.reply(c.last))
		}
	})
}
