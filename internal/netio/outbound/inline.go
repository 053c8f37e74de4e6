package outbound

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/base/workers"
)

// An Inline is a transport that makes the ordinary reads of one origin on the caller's goroutine.
// An [http.Transport] hands each request to two further goroutines, which costs more than the
// request itself. It still gets all other requests, and all of them if there is a proxy or the
// origin chooses HTTP/2.
type Inline struct {
	rest     *Pool // has the settings of both
	origin   *url.URL
	name     string // of the origin's host
	address  string
	secure   bool
	declined atomic.Bool // rest gets all requests
	batch    workers.Batch

	mu       sync.Mutex    // protects the fields below
	idle     []*inlineConn // the oldest comes first
	sweep    *time.Timer   // nil: no connection is idle
	drops    int           // counts how often all connections were given up
	renewals uint64        // of the TLS settings, at the last request
	move     uint64        // of the host name, likewise
}

// NewInline returns a transport for an origin. The transport of rest must come from [Transport], be unused so far, and
// not bound its connections. Several of them may share it.
func NewInline(rest *Pool, origin *url.URL) *Inline {
	t, port := &Inline{rest: rest, origin: origin, name: origin.Hostname()}, "80"
	if origin.Scheme == "https" {
		t.secure, t.renewals, port = true, rest.renewing.tls.Renewals(renewalCheck), "443"
	}
	t.address = net.JoinHostPort(origin.Hostname(), cmp.Or(origin.Port(), port))
	ascii, _ := httpguts.PunycodeHostPort(t.address)
	t.declined.Store(!readsWithoutWaiting || ascii != t.address || hasProxy(rest, origin))
	return t
}

func hasProxy(t *Pool, origin *url.URL) bool {
	proxy, err := t.Proxy(&http.Request{URL: origin})
	return proxy != nil || err != nil
}

// ErrDeclined says that a read needs [Inline.RoundTrip]. It was not sent.
var ErrDeclined = errors.New("the request needs net/http")

// Relay makes a read without a request or a response of net/http, and never asks for gzip of its own accord.
// The body may be closed during a Read.
func (t *Inline) Relay(ctx context.Context, r *Read) (*Reply, error) {
	if t.declined.Load() || !r.isUsual() {
		return nil, ErrDeclined
	}
	return t.exchange(ctx, r.Method, r.write)
}

// RoundTrip implements [http.RoundTripper]. The body may be closed during a Read.
func (t *Inline) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.declined.Load() || !t.isOrdinary(req) {
		return t.rest.RoundTrip(req)
	}
	sent := req
	if t.asksForGzip(req) {
		sent = withGzip(req)
	}
	reply, err := t.exchange(req.Context(), req.Method, func(to *bytes.Buffer) error { return writeRequest(to, sent) })
	if err == ErrDeclined {
		return t.rest.RoundTrip(req)
	}
	if err != nil {
		return nil, err
	}
	resp := reply.Response()
	if resp.Request = req; sent != req {
		unpack(resp)
	}
	return resp, nil
}

// A headWriter writes the head of a request.
type headWriter func(to *bytes.Buffer) error

// exchange returns [ErrDeclined] if the origin has chosen HTTP/2.
func (t *Inline) exchange(ctx context.Context, method string, write headWriter) (*Reply, error) {
	for repeated := false; ctx.Err() == nil; {
		c, err := t.connect(ctx, repeated)
		if err == ErrDeclined {
			t.declined.Store(true)
		}
		if err != nil {
			return nil, err
		}
		reply, again, err := c.exchange(ctx, method, write)
		failed := err != nil && !again // an idle connection that has ended is no failure
		if failed || err == nil && reply.StatusCode >= http.StatusInternalServerError {
			t.rest.Names().noteFailure(ctx, t.name)
		}
		switch {
		case err == nil:
			return reply, nil
		case err == errNotSilent: // the request was not sent
		case again || ctx.Err() != nil:
			repeated = true
		default:
			return nil, err
		}
	}
	return nil, context.Cause(ctx)
}

// isOrdinary reports whether a request is only a valid head, may be repeated, and leaves its connection to others.
func (t *Inline) isOrdinary(req *http.Request) bool {
	reads := (req.Method == http.MethodGet || req.Method == http.MethodHead) && req.Body == nil
	shares := !req.Close && req.Header["Connection"] == nil
	here := req.URL.Scheme == t.origin.Scheme && req.URL.Host == t.origin.Host
	return reads && shares && here && isValid(req.Header)
}

func isValid(h http.Header) bool {
	for name, lines := range h {
		if !httpguts.ValidHeaderFieldName(name) || slices.ContainsFunc(lines, func(line string) bool { return !httpguts.ValidHeaderFieldValue(line) }) {
			return false
		}
	}
	return true
}

// connect returns an idle connection, or else a new one. A repeated request
// gets a new one, on which a failure is final; see [Pool].
func (t *Inline) connect(ctx context.Context, repeated bool) (*inlineConn, error) {
	c, drops := t.take(!repeated, t.rest.Names().LastMove(ctx, t.name))
	if c == nil {
		return t.dial(ctx, drops)
	}
	return c, nil
}

func (t *Inline) take(reuse bool, move uint64) (c *inlineConn, drops int) {
	renewals := t.rest.renewing.tls.Renewals(renewalCheck)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.secure && renewals > t.renewals {
		t.renewals = renewals
		t.dropLocked()
	}
	if move > t.move {
		t.move = move
		t.dropLocked()
	}
	if last := len(t.idle) - 1; reuse && last >= 0 {
		c = t.idle[last]
		t.idle = slices.Delete(t.idle, last, last+1)
	}
	return c, t.drops
}

// keep takes a connection whose response was read to its end.
func (t *Inline) keep(c *inlineConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.drops != t.drops || len(t.idle) >= t.rest.MaxIdleConnsPerHost {
		c.close()
		return
	}
	c.idleSince, t.idle = time.Now(), append(t.idle, c)
	if t.sweep == nil {
		t.sweep = time.AfterFunc(t.rest.IdleConnTimeout, t.closeExpired)
	}
}

func (t *Inline) closeExpired() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeIdleLocked(t.rest.IdleConnTimeout)
}

// closeIdleLocked closes the connections that have been idle for so long, and sets the timer for the others.
func (t *Inline) closeIdleLocked(limit time.Duration) {
	for len(t.idle) > 0 && time.Since(t.idle[0].idleSince) >= limit {
		t.idle[0].close()
		t.idle = slices.Delete(t.idle, 0, 1)
	}
	if t.sweep != nil {
		t.sweep.Stop()
	}
	if t.sweep = nil; len(t.idle) > 0 {
		t.sweep = time.AfterFunc(limit-time.Since(t.idle[0].idleSince), t.closeExpired)
	}
}

// CloseIdleConnections closes the connections that are not in use, and the others after their responses.
func (t *Inline) CloseIdleConnections() {
	t.rest.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dropLocked()
}

func (t *Inline) dropLocked() {
	t.drops++
	t.closeIdleLocked(0)
}
