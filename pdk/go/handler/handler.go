package handler

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
)

// What the handler has registered.
var (
	starts  func() error
	handles func(*call, *writer)
)

// present is the request under way, or nil. A module instance has one at a time.
var present *call

type call struct {
	ctx     context.Context
	shown   http.Header // the client's headers, as the handler got them
	lent    []lentHeader
	sawURL  bool
	flags   int32    // of http_respond
	verdict *Verdict // nil: the handler has not called Admit
}

// These numbers are those of the ABI.
const (
	clientHandle  = 1
	slotRequest   = 0
	slotHasBody   = 5
	flagCacheable = 1
	flagVolatile  = 2
	codeInvalid   = -5
	codeInternal  = -7
)

// Handle registers a handler. It must be called in an init function. start runs
// once for each instance of the module, and may be nil. If it returns an error,
// that says what is wrong with the configuration.
//
// As in a server, the URL of a request has only a path and a query. RequestURI is
// empty, so that [Client] can send the request on. If h panics, the client gets 502.
func Handle(start func() error, h http.Handler) {
	register(start, func(c *call, w *writer) {
		if r, ok := c.request(); ok {
			h.ServeHTTP(w, r)
		} else {
			http.Error(w, "invalid URL", http.StatusBadRequest)
		}
	})
}

func register(start func() error, handle func(*call, *writer)) {
	starts, handles = start, handle
}

// Cacheable lets the node keep the present response until something that the
// handler has fetched changes. Call it only if the response depends on nothing
// but the request, the fetches and the configuration. The kit cannot tell whether
// the handler has used the clock, chance or an earlier request.
func Cacheable() {
	if present != nil {
		present.flags |= flagCacheable
	}
}

// doStart implements ec_init.
func doStart() int32 {
	var err error
	switch {
	case handles == nil:
		err = errors.New("no handler: handler.Handle was not called in an init function")
	case starts != nil:
		err = starts()
	}
	if err != nil {
		hostError(err.Error())
		return codeInvalid
	}
	return 0
}

// doHandle implements ec_handle.
func doHandle() int32 {
	if err := serve(); err != nil {
		hostError(err.Error())
		return codeInternal
	}
	return 0
}

func serve() (err error) {
	// Without a server in the context, a ReverseProxy would end a broken body as if it were whole.
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), http.ServerContextKey, new(http.Server)))
	c := &call{ctx: ctx, shown: headersOf(clientHandle)}
	present = c
	defer func() {
		cancel()
		present = nil
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	w := &writer{header: http.Header{}}
	if handles(c, w); c.verdict != nil && w.status == 0 {
		return c.admit()
	}
	return w.respond(c.flags)
}

func (c *call) request() (r *http.Request, ok bool) {
	c.sawURL = true
	line, _ := read(func(buffer []byte) int { return hostInput(slotRequest, buffer) })
	method, target, _ := strings.Cut(line, " ")
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil, false
	}
	r = &http.Request{Method: method, URL: u, Host: u.Host, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: c.lendHeader(), Body: http.NoBody}
	u.Scheme, u.Host = "", ""
	r.Header[Inherited] = nil
	if address := c.shown.Get("Edgecache-Client"); address != "" {
		r.RemoteAddr = net.JoinHostPort(address, "0")
	}
	if hostInput(slotHasBody, nil) >= 0 {
		r.Body, r.ContentLength = &body{handle: clientHandle}, -1
	}
	return r.WithContext(c.ctx), true
}
