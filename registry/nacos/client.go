package nacos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// A client asks the servers of one Nacos cluster, over gRPC with call and over
// HTTP with get. Both log in when that is needed. All errors are
// [*registry.UpstreamError]s, apart from those that match
// [registry.ErrNotFound].
type client struct {
	options Options
	servers []server
	secure  certs.Client
	http    *fetch.Client
	door    *fetch.Client // for logins: with a token, Nacos accepts every password and renews nothing
	logins  turn
	session atomic.Pointer[session] // nil: nobody is logged in
	refused failure                 // the last login that was refused; belongs to whoever has logins
	forgot  time.Time               // when a session last ended because its token was refused; belongs to the same

	// pushed receives what a server sends by itself. It must not block. It is
	// set before the first call.
	pushed func(cn *conn, p *rpc.Payload)

	ctx     context.Context // ends with close
	stop    context.CancelFunc
	names   outbound.Names // of gRPC
	dialing turn
	rpc     atomic.Pointer[conn] // the newest connection; nil: none yet
	failed  failure              // the last connection that could not be opened; belongs to whoever has dialing
	slow    bool                 // that attempt has timed out; belongs to the same

	draining sync.WaitGroup // the connections from before a move; belongs to the same
}

// newClient returns a client, or an error that lists all mistakes in o. It
// opens no connection.
func newClient(o Options) (*client, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	c := &client{options: o, logins: newTurn(), dialing: newTurn(), pushed: func(*conn, *rpc.Payload) {}}
	var err error
	if c.servers, err = o.servers(); err != nil {
		return nil, err
	}
	if c.secure, err = o.TLS.Load(o.Logger); err != nil {
		return nil, err
	}
	f := o.fetch(c.servers)
	f.Config = &c.secure
	if c.door, err = fetch.New(f); err != nil {
		return nil, err
	}
	f.Header, f.Servers = c.authorize, c.door.Servers()
	if c.http, err = fetch.New(f); err != nil {
		return nil, err
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c, nil
}

// close ends the connection and all calls over gRPC.
func (c *client) close() {
	c.stop()
	_ = c.dialing.take(context.Background()) // who dials stops now
	if cn := c.rpc.Load(); cn != nil {
		cn.close(errClosed)
	}
	c.draining.Wait()
	c.dialing.give()
	c.http.Close()
	c.door.Close()
}

var errClosed = errors.New("the source is closed")

// ended returns the error of a caller that stops waiting.
func (c *client) ended(ctx context.Context) error { return c.upstream(ctx, ctx.Err()) }

// call sends a request over gRPC, and reads the answer into response, which may
// be nil. Kind is the simple name of the request's class in Nacos, and request
// has its fields.
func (c *client) call(ctx context.Context, kind string, request, response any) error {
	outbound.Pace(ctx)
	ctx, cancel := c.limit(ctx)
	defer cancel()
	for first := true; ; first = false {
		cn, err := c.connection(ctx)
		if err != nil {
			return err
		}
		err = c.send(ctx, cn, kind, request, response)
		if err == nil || !first || !cn.isLost() || ctx.Err() != nil {
			return err
		}
	}
}

// lost returns a channel that is closed when the open connection ends, or nil if none
// is open.
func (c *client) lost() <-chan struct{} {
	if cn := c.rpc.Load(); cn != nil && !cn.isLost() {
		return cn.lost
	}
	return nil
}

// callOn is call over the given connection, for requests whose effect belongs to
// a connection.
func (c *client) callOn(ctx context.Context, cn *conn, kind string, request, response any) error {
	outbound.Pace(ctx)
	ctx, cancel := c.limit(ctx)
	defer cancel()
	return c.send(ctx, cn, kind, request, response)
}

func (c *client) send(ctx context.Context, cn *conn, kind string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return c.upstream(ctx, err)
	}
	if !cn.calls.Begin() {
		return c.upstream(ctx, cn.why())
	}
	defer cn.calls.End()
	return c.loggedIn(ctx, func(token string) error {
		p := rpc.Payload{Kind: kind, Body: body}
		if token != "" {
			p.Headers = map[string]string{"accessToken": token}
		}
		err := cn.ask(ctx, &p, response)
		if r, ok := errors.AsType[*refusal](err); ok && r.outOfOrder() && len(c.servers) > 1 {
			cn.end(err) // the next connection goes to the next server
		}
		return c.upstream(ctx, err)
	})
}

// get sends a GET to the HTTP API, below its path /nacos, and returns the body.
// The error matches [registry.ErrNotFound] for the statuses 404 and 410, which
// servers also use for an API that they do not have.
func (c *client) get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	var body []byte
	err := c.loggedIn(ctx, func(string) error {
		resp, err := c.http.Get(ctx, fetch.Request{Path: path, Query: query, Timeout: c.options.Timeout})
		if err == nil {
			body = resp.Body
		}
		return err
	})
	return body, err
}

// getJSON is get for an answer in JSON. The APIs v2 and v3 put what they return
// into a field data.
func (c *client) getJSON(ctx context.Context, path string, query url.Values, inData bool, answer any) error {
	body, err := c.get(ctx, path, query)
	if err != nil {
		return err
	}
	if inData {
		body, err = dataOf(body)
	}
	if err == nil {
		err = json.Unmarshal(body, answer)
	}
	if err != nil {
		return &registry.UpstreamError{Registry: c.options.Name, Status: http.StatusOK, Err: fmt.Errorf("%s: %w", path, err)}
	}
	return nil
}

// dataOf returns the field data of an answer.
func dataOf(body []byte) ([]byte, error) {
	var envelope struct {
		Code    *int
		Message string
		Data    json.RawMessage
	}
	if err := json.Unmarshal(body, &envelope); err != nil {
		return nil, err
	}
	switch {
	case envelope.Code == nil:
		return nil, errors.New("not an answer of Nacos: it has no field code")
	case *envelope.Code != 0:
		return nil, &refusal{code: *envelope.Code, said: envelope.Message}
	case len(envelope.Data) == 0 || bytes.Equal(envelope.Data, []byte("null")):
		return nil, errors.New("the answer has no data")
	}
	return envelope.Data, nil
}

// limit ends a call with the client, and after the configured time.
func (c *client) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.ctx, cancel)
	if c.options.Timeout > 0 {
		var timeout context.CancelFunc
		ctx, timeout = context.WithTimeout(ctx, c.options.Timeout)
		return ctx, func() { timeout(); stop(); cancel() }
	}
	return ctx, func() { stop(); cancel() }
}

// upstream wraps the reason why a server has not answered a call with the
// context ctx.
func (c *client) upstream(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if _, wrapped := errors.AsType[*registry.UpstreamError](err); wrapped {
		return err
	}
	up := &registry.UpstreamError{Registry: c.options.Name, Err: err}
	switch {
	case c.ctx.Err() != nil:
		up.Harmless, up.Err = true, errClosed
	case errors.Is(ctx.Err(), context.Canceled):
		up.Harmless, up.Err = true, ctx.Err()
	case errors.Is(ctx.Err(), context.DeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		up.Timeout = true
	}
	return up
}

// A turn is a lock that can be waited for with a context.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t turn) give() { <-t }

// A failure is shared by all who waited for the same attempt.
type failure struct {
	err error
	at  time.Time
}

// since returns the error if the attempt ended after the given time.
func (f failure) since(began time.Time) error {
	if f.err != nil && f.at.After(began) {
		return f.err
	}
	return nil
}
