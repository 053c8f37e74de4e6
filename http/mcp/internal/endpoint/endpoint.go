// Package endpoint makes a node an MCP server, whose tools find tools, agents and
// services. It calls no tool for anybody.
//
// The official SDK speaks the protocol. It keeps no session, so any node answers any
// request, and a request is over when its answer is written.
package endpoint

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"sync"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/edgecache/edgecache/http/face"
)

// An exchange is one request and its answer. The SDK runs a tool in a goroutine of its
// own, and has ended that when ServeHTTP returns.
type exchange struct {
	call     face.Call
	panicked any // in that goroutine

	status int
	header http.Header
	body   bytes.Buffer
}

type exchangeKey struct{}

func (x *exchange) Header() http.Header         { return x.header }
func (x *exchange) WriteHeader(status int)      { x.status = status }
func (x *exchange) Write(b []byte) (int, error) { return x.body.Write(b) }
func (x *exchange) Flush()                      {}

// passed are the headers that the SDK gets. The token is not among them.
var passed = []string{"Mcp-Protocol-Version", "Mcp-Method", "Mcp-Name"}

// New returns the function that answers POST /mcp. The version is that of the program.
func New(version string) func(face.Call) error {
	handler := sync.OnceValue(func() http.Handler {
		server := newServer(version)
		return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, &mcp.StreamableHTTPOptions{
			Stateless: true, JSONResponse: true, StreamKeepAlive: -1,
			// The port has checked Host and the size, by its own configuration.
			DisableLocalhostProtection: true, MaxRequestBodyBytes: -1,
		})
	})
	return func(c face.Call) error { return serve(c, handler()) }
}

func serve(c face.Call, handler http.Handler) error {
	body, err := c.JSONBody()
	if err != nil {
		return err
	}
	// A batch would get past the limit of requests, and run tools on one call at the same time.
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return face.Fail(http.StatusBadRequest, `one JSON-RPC message expected, as in {"jsonrpc":"2.0","id":1,"method":"tools/list"}, and no batch`)
	}
	x := &exchange{call: c, status: http.StatusOK, header: http.Header{}}
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), exchangeKey{}, x))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "/mcp", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", "application/json, text/event-stream") // the answer is JSON anyway, so curl needs no such header
	for _, name := range passed {
		if value, ok := c.Header(name); ok {
			req.Header.Set(name, strings.Clone(value))
		}
	}
	handler.ServeHTTP(x, req)
	if x.panicked != nil {
		panic(x.panicked) // the port counts it and goes on, as for any handler
	}
	c.Respond(x.status, x.header.Get("Content-Type"), x.body.Bytes())
	return nil
}
