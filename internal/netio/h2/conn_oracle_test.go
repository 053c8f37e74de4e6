package h2_test

import (
	"bufio"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

// The server of net/http is the oracle. Both get the same conversation, and answer each request with its description.

func TestRandomConversationsGoAsWithNetHTTP(t *testing.T) {
	seeds := 300
	if testing.Short() {
		seeds = 30
	}
	for seed := range seeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) { compare(t, randomScript(seed)) })
	}
}

func FuzzConversation(f *testing.F) {
	f.Add(randomScript(1))
	f.Add(randomScript(2)[:60])
	f.Fuzz(func(t *testing.T, script []byte) { compare(t, script[:min(len(script), scriptSize)]) })
}

const scriptSize = 300

func randomScript(seed int) []byte {
	script := make([]byte, scriptSize)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(script)
	return script
}

func compare(t *testing.T, script []byte) {
	synctest.Test(t, func(t *testing.T) {
		got, want := converse(connect(t, describeStream), script), converse(connectTo(t, serveOracle), script)
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("got\n%.900s\nbut net/http has\n%.900s", got[i], want[i])
			}
		}
		time.Sleep(time.Minute) // both linger
	})
}

// describe returns an answer whose size and fields the request chooses. It reports false if the body breaks off.
func describe(r *http.Request) (h http.Header, body string, ok bool) {
	sum := crc32.NewIEEE()
	n, err := io.Copy(sum, r.Body)
	r.Header.Del("Content-Length") // net/http gives a short body none
	size, _ := strconv.Atoi(r.URL.Query().Get("size"))
	body = fmt.Sprintln(r.Method, r.RequestURI, r.Host, n, sum.Sum32(), r.Trailer.Get("Sum"), r.Header) + strings.Repeat("0123456", size/7)
	h = http.Header{"Date": {"now"}, "Content-Type": {"text/plain"}, "Etag": {strconv.Itoa(size)}, "Set-Cookie": r.Header["Cookie"],
		"Echo": r.Header["X-Long"], "Content-Length": {strconv.Itoa(len(body))}}
	return h, body, err == nil
}

func describeStream(s *h2.Stream) {
	in := bufio.NewReader(s)
	r, err := http.ReadRequest(in)
	if err != nil {
		return
	}
	h, body, ok := describe(r)
	if _, err := in.ReadByte(); ok && err == io.EOF {
		var head strings.Builder
		_ = h.Write(&head)
		says("HTTP/1.1 200 OK\r\n" + head.String() + "\r\n" + body[:9])(s)
		says(body[9:])(s)
	}
}

func serveOracle(_ context.Context, far net.Conn) {
	server := http.Server{Protocols: new(http.Protocols), ErrorLog: log.New(io.Discard, "", 0), HTTP2: &http.HTTP2Config{MaxReadFrameSize: 16 << 10}}
	server.Protocols.SetUnencryptedHTTP2(true)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h, body, ok := describe(r)
		if !ok {
			panic(http.ErrAbortHandler)
		}
		for name, values := range h {
			w.Header()[name] = values
		}
		_, _ = io.WriteString(w, body)
	})
	_ = server.Serve(&oneConn{far})
}

type oneConn struct{ next net.Conn }

func (l *oneConn) Accept() (c net.Conn, err error) {
	if c, l.next = l.next, nil; c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}
func (l *oneConn) Close() error   { return nil }
func (l *oneConn) Addr() net.Addr { return &net.TCPAddr{} }

// A conversation takes all its choices from a script, and none from the answers.
type conversation struct {
	*client
	script   []byte
	streams  []uint32 // the well-formed ones
	judged   []uint32
	uploads  []upload
	table    uint32
	progress []string
}

type upload struct {
	id       uint32
	left     int
	trailers bool
}

func (c *conversation) below(n int) (choice int) {
	if len(c.script) > 0 {
		choice, c.script = int(c.script[0])%n, c.script[1:]
	}
	return choice
}

func oneOf[T any](c *conversation, choices ...T) T { return choices[c.below(len(choices))] }

// converse returns how many bytes each stream had before the windows opened, what it has got in the end, and how the connection ended.
func converse(with *client, script []byte) []string {
	c := &conversation{client: with, script: script, table: 4096}
	ending := oneOf(c, endings...)
	_ = c.WriteWindowUpdate(0, 1<<30) // how streams share a scarce window is each server's choice
	for len(c.script) > 0 {
		oneOf(c, c.request, c.request, c.badRequest, c.sendPart, c.sendPart, c.sendPart, c.cancel, c.widen, c.control)()
		synctest.Wait()
	}
	for _, id := range c.streams {
		c.progress = append(c.progress, fmt.Sprintf("stream %d with %d bytes", id, len(c.reply(id).body)))
	}
	_ = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 20})
	synctest.Wait()
	for _, id := range c.judged {
		r := c.reply(id)
		if slices.Contains(r.header[":status"], "400") { // RFC 9113 allows either for a malformed request
			r = &reply{reset: true}
		}
		c.progress = append(c.progress, fmt.Sprintf("stream %d: end %v, reset %v, %v %s", id, r.end, r.reset, r.header, r.body))
	}
	_ = c.conn.SetWriteDeadline(time.Now().Add(time.Millisecond)) // a server need not read a bad frame to its end
	_ = ending(c.client)
	synctest.Wait()
	return append(c.progress, fmt.Sprint("GOAWAY ", c.away, c.why))
}

func (c *conversation) head(method string) []string {
	fields := []string{":method: " + method, ":scheme: https", ":authority: shop.example",
		fmt.Sprintf(":path: %s?size=%d", oneOf(c, "/", "/a%2Fb", "//c/../é"), oneOf(c, 0, 100, 16<<10, 70<<10))}
	for range c.below(6) {
		fields = append(fields, oneOf(c, "accept: */*", "accept: text/html", "cookie: a=1", "cookie: b=2; c=3", "te: trailers", "x_y-z.1: é\t:", "empty: ",
			"x-long: "+strings.Repeat("x", oneOf(c, 1, 126, 127, 255, 900, 1500, 2900, 7000))))
		if strings.HasPrefix(fields[len(fields)-1], "te:") {
			break
		}
	}
	return fields
}

func (c *conversation) begin(fields []string, end bool, first int) {
	c.last = (c.last + 1) | 1
	c.judged = append(c.judged, c.last)
	c.writeBlock(c.last, fields, end, first)
}

func (c *conversation) writeBlock(id uint32, fields []string, end bool, first int) {
	block := c.encode(fields)
	n := min(len(block), first)
	_ = c.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block[:n], EndStream: end, EndHeaders: n == len(block),
		PadLength: oneOf[uint8](c, 0, 0, 200), Priority: http2.PriorityParam{Weight: oneOf[uint8](c, 0, 9)}})
	for block = block[n:]; len(block) > 0; block = block[n:] {
		n = min(len(block), 5000)
		_ = c.WriteContinuation(id, n == len(block), block[:n])
	}
}

func (c *conversation) request() {
	fields, hasBody := c.head(oneOf(c, "GET", "HEAD", "PUT", "PURGE")), c.below(2) == 1
	u := upload{left: oneOf(c, 1, 0, 5000, 40000)}
	if hasBody {
		switch c.below(5) {
		case 0, 1:
			fields = append(fields, fmt.Sprint("content-length: ", u.left+oneOf(c, 0, 0, 0, 1, -min(u.left, 1))))
		case 2:
			fields, u.trailers = append(fields, oneOf(c, "trailer: sum", "unannounced: sum")), true
		case 3:
			fields = append(fields, "expect: 100-continue")
		}
	}
	c.begin(fields, !hasBody, oneOf(c, 16000, 0, 7))
	if u.id, c.streams = c.last, append(c.streams, c.last); hasBody {
		c.uploads = append(c.uploads, u)
	}
}

func (c *conversation) badRequest() {
	fields := c.head("GET")[:4]
	switch at := oneOf(c, 0, 1, 3); c.below(4) {
	case 0:
		fields = slices.Delete(fields, at, at+1)
	case 1:
		fields = slices.Insert(fields, at, oneOf(c, fields[at], "early: 1", ":status: 200", ":protocol: websocket", ":other: 1"))
	case 2:
		at = c.below(4)
		fields[at] = [...]string{":method: CONNECT", ":scheme: ftp", ":authority: me@shop.example", ":path: a"}[at]
	default:
		fields = append(fields, oneOf(c, "Upper: 1", "a b: 1", "a:b: 1", ": 1", "é: 1", "a: 1\r\nb", "cookie: 1\nb", "a: \x00",
			"connection: close", "transfer-encoding: chunked", "upgrade: h2c", "keep-alive: 1", "proxy-connection: 1", "te: gzip"))
	}
	c.begin(fields, true, 16000)
}

func (c *conversation) sendPart() {
	if len(c.uploads) == 0 {
		return
	}
	i := c.below(len(c.uploads))
	u := &c.uploads[i]
	part := make([]byte, min(u.left, oneOf(c, 16000, 16000, 4097, 1, 0)))
	_, _ = rand.NewChaCha8([32]byte{byte(u.left)}).Read(part)
	u.left -= len(part)
	_ = c.WriteDataPadded(u.id, u.left == 0 && !u.trailers, part, oneOf(c, nil, make([]byte, 99)))
	if u.left > 0 {
		return
	}
	if u.trailers {
		c.writeBlock(u.id, []string{oneOf(c, "sum: 1", "sum: 2", ":path: /")}, c.below(4) > 0, 16000)
	}
	c.uploads = slices.Delete(c.uploads, i, i+1)
}

func (c *conversation) cancel() {
	if len(c.streams) > 0 {
		id := oneOf(c, c.streams...)
		_ = c.WriteRSTStream(id, http2.ErrCodeCancel)
		c.uploads = slices.DeleteFunc(c.uploads, func(u upload) bool { return u.id == id })
	}
}

func (c *conversation) widen() {
	if len(c.streams) > 0 {
		_ = c.WriteWindowUpdate(oneOf(c, c.streams...), oneOf[uint32](c, 1, 300, 20000))
	}
}

func (c *conversation) control() {
	switch c.below(5) {
	case 0:
		_ = c.WritePing(c.below(2) == 0, [8]byte{1})
	case 1:
		_ = c.WriteRawFrame(0xbb, 0xff, c.last, []byte("of an extension"))
	case 2:
		c.table /= oneOf[uint32](c, 2, 2, 5000)
		c.ReadMetaHeaders.SetMaxDynamicTableSize(c.table)
		_ = c.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: c.table})
	default:
		_ = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: oneOf[uint32](c, 0, 50, 20000, 100000)})
	}
}

const idleStream = 1001

var endings = []func(*client) error{
	func(c *client) error { return c.WritePriority(idleStream, http2.PriorityParam{Weight: 1}) },
	func(c *client) error { return c.WriteGoAway(0, http2.ErrCodeNo, nil) },
	func(c *client) error { return c.WriteData(idleStream, true, nil) },
	func(c *client) error { return c.WriteData(1, true, make([]byte, 16<<10+1)) },
	func(c *client) error { return c.WriteRSTStream(idleStream, http2.ErrCodeCancel) },
	func(c *client) error { return c.WriteWindowUpdate(idleStream, 1) },
	func(c *client) error { return c.WriteWindowUpdate(0, 1<<31-1) },
	func(c *client) error { return c.WriteContinuation(idleStream, true, nil) },
	func(c *client) error { return c.WriteSettings(http2.Setting{ID: http2.SettingMaxFrameSize, Val: 1}) },
	func(c *client) error {
		return c.WritePushPromise(http2.PushPromiseParam{StreamID: 1, PromiseID: 2, EndHeaders: true})
	},
	func(c *client) error {
		return c.WriteHeaders(http2.HeadersFrameParam{StreamID: 1000, EndHeaders: true})
	},
	func(c *client) error {
		return c.WriteHeaders(http2.HeadersFrameParam{StreamID: idleStream, BlockFragment: []byte{0x80}, EndHeaders: true})
	},
}
