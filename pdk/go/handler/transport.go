package handler

import (
	"cmp"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// Client fetches through the cache, and follows no redirects.
var Client = &http.Client{
	Transport:     Transport{},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// A Transport fetches through the cache, on behalf of the present client. Whatever a
// mirror or its origin refuses is a response, and not an error.
type Transport struct{}

// RoundTrip implements [http.RoundTripper].
func (Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	if present == nil {
		return nil, errors.New("a handler can fetch only during a request")
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	h := present.headOf(r)
	var made []byte
	if h.passed = unread(r.Body); h.passed != nil {
		h.passed.passed = true
	} else if r.Body != nil {
		var err error
		if made, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	text, err := h.text()
	if err != nil {
		return nil, err
	}
	handle := hostSend(text, made, timeout(r))
	if handle < 0 {
		return nil, refusal(int(handle))
	}
	status := hostStatus(handle)
	return &http.Response{
		Status: strconv.Itoa(status) + " " + http.StatusText(status), StatusCode: status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: headersOf(handle), Body: &body{handle: handle}, ContentLength: -1, Request: r,
	}, nil
}

func (c *call) headOf(r *http.Request) head {
	target := *r.URL
	target.User, target.Fragment = nil, "" // the client has made a header of the user
	h := head{first: cmp.Or(r.Method, http.MethodGet) + " " + target.String(), header: canonical(r.Header), directives: cachingLines(r)}
	// A ReverseProxy sets this only to keep net/http from adding its own name.
	if slices.Equal(h.header["User-Agent"], []string{""}) {
		delete(h.header, "User-Agent")
	}
	//lint:ignore SA1008 The key is not canonical, so that no client's header has it.
	if _, h.inherits = r.Header[Inherited]; h.inherits {
		h.header, h.drops = edits(c.shown, h.header), true
	}
	return h
}

// timeout returns the milliseconds that a request has, or 0 for all that the call has.
func timeout(r *http.Request) int32 {
	deadline, ok := r.Context().Deadline()
	if !ok {
		return 0
	}
	return int32(min(max(time.Until(deadline).Milliseconds(), 1), math.MaxInt32))
}
