package nacos_test

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/internal/netio/stall/stalltest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

func (n *node) budget() *stall.Budget { return n.port.AccessControl("test", "", false).Limits().Stalls }

func (n *node) awaitEmptyBudget() {
	testkit.Until(n.t, "nobody counts", func() bool {
		held, _ := n.budget().Stats()
		return held == 0
	})
}

func (n *node) dialRaw() net.Conn {
	conn, err := net.Dial("tcp", nacos.Options{Listen: n.Addr()}.Addresses()[1])
	must(n.t, err)
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

// beginCall sends a message without its last bytes.
func beginCall(t *testing.T, frames *http2.Framer, stream uint32, method string, p *rpc.Payload, withheld int) {
	var head bytes.Buffer
	fields := hpack.NewEncoder(&head)
	for _, f := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "node"}, {"content-type", "application/grpc"}} {
		must(t, fields.WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: true}))
	}
	must(t, frames.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: head.Bytes(), EndHeaders: true}))
	body := p.Marshal()
	message := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body[:len(body)-withheld]...)
	must(t, frames.WriteData(stream, withheld == 0 && method == rpc.MethodRequest, message))
}

// greet gives the node no room for answers.
func greet(t *testing.T, conn net.Conn) *http2.Framer {
	_, err := io.WriteString(conn, http2.ClientPreface)
	must(t, err)
	frames := http2.NewFramer(conn, conn)
	must(t, frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0}))
	return frames
}

func TestAHalfSentMessageSharesTheBudgetForStalls(t *testing.T) {
	t.Parallel()
	half := &rpc.Payload{Kind: "HealthCheckRequest", Body: make([]byte, 10_000)}
	for _, method := range []string{rpc.MethodRequest, rpc.MethodStream} {
		n := start(t, setup{})
		idle := n.following("")
		n.awaitEmptyBudget()
		beginCall(t, greet(t, n.dialRaw()), 1, method, half, 1)
		stalltest.Overrun(t, n.budget(), stall.Overhead+len(half.Body))
		n.awaitEmptyBudget()
		n.fakes["r"].Put("web", at(2))
		idle.hears("web 2")
	}
}

func TestStallsCountInAndAboveTLS(t *testing.T) {
	t.Parallel()
	ca := testkit.NewAuthority(t, "ca")
	own := ca.Issue(t, "node")
	n := start(t, setup{change: func(_ *httpd.Options, o *nacos.Options) { o.TLS = access.TLS{Cert: own.CertFile, Key: own.KeyFile} }})
	secure := tls.Client(n.dialRaw(), &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1", NextProtos: []string{"h2"}})
	beginCall(t, greet(t, secure), 1, rpc.MethodRequest, &rpc.Payload{Kind: "HealthCheckRequest"}, 1)
	stalltest.Overrun(t, n.budget(), 0)
	n.awaitEmptyBudget()
	n.dialRaw()
	stalltest.Overrun(t, n.budget(), 0)
}

func TestAMessageAboveTheLimitLeavesNothingInTheBudget(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c := n.dial("")
	c.gets("HealthCheckRequest", object{"filling": strings.Repeat("x", 900_000)}, "")
	if _, err := c.Ask("HealthCheckRequest", object{"filling": strings.Repeat("x", 2<<20)}); err == nil {
		t.Error("it is read")
	}
	n.awaitEmptyBudget()
	c.gets("HealthCheckRequest", object{}, "")
}

func TestAnAnswerCountsUntilItIsSentOrDropped(t *testing.T) {
	t.Parallel()
	const size = 200_000
	n, in := start(t, setup{}), at(1)
	in.Metadata = registry.MetadataOf(map[string]string{"filling": strings.Repeat("x", size)})
	n.fakes["r"].Put("web", in)
	conn := n.dialRaw()
	frames := greet(t, conn)
	beginCall(t, frames, 1, rpc.MethodStream, &rpc.Payload{Kind: "ConnectionSetupRequest", Body: []byte("{}")}, 0)
	for isSetUp := false; !isSetUp; {
		f, err := frames.ReadFrame()
		must(t, err)
		isSetUp = f.Header().Type == http2.FrameHeaders
	}
	ask := func(stream uint32) {
		beginCall(t, frames, stream, rpc.MethodRequest, &rpc.Payload{Kind: "ServiceQueryRequest", Body: []byte(`{"serviceName":"web"}`)}, 0)
		testkit.Until(t, "the answer counts", func() bool {
			held, _ := n.budget().Stats()
			return held > size
		})
	}
	ask(3)
	must(t, frames.WriteRSTStream(3, http2.ErrCodeCancel))
	n.awaitEmptyBudget()
	ask(5)
	must(t, frames.WriteWindowUpdate(0, 2*size))
	must(t, frames.WriteWindowUpdate(5, 2*size))
	for isWhole := false; !isWhole; {
		f, err := frames.ReadFrame()
		must(t, err)
		isWhole = f.Header().Type == http2.FrameHeaders && f.Header().Flags.Has(http2.FlagHeadersEndStream)
	}
	n.awaitEmptyBudget()
	ask(7)
	stalltest.Overrun(t, n.budget(), size)
	n.awaitEmptyBudget()
}
