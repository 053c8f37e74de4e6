package adapter

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/registry"
)

// An exchange is a request whose answer has begun: its status and headers are
// here, and its body can be read.
type exchange struct {
	answer *http.Response
	shared []byte       // the body, if it is that of a shared page; nobody may change it
	room   int64        // how many bytes of the body the guest's memory has room for
	read   atomic.Int64 // how many bytes of the body were read, in a watch since the last commit
	fd     int32        // the descriptor of the body; 0: none
	cancel context.CancelFunc

	excerpt excerpt // for the plugin's log
}

var methods = []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions}

// An httpError is the reason why a request has no answer, with the code that
// the guest gets.
type httpError struct {
	code int32
	err  error
}

func (e *httpError) Error() string { return e.err.Error() }

func (e *httpError) Unwrap() error { return e.err }

// parseHead reads the method, the URL and the headers that a guest passes to
// http_send.
func parseHead(head string, body []byte) (*http.Request, error) {
	invalid := func(format string, args ...any) (*http.Request, error) {
		return nil, &httpError{guest.CodeInvalid, fmt.Errorf(format, args...)}
	}
	first, lines := calls.SplitHead(head)
	method, target, err := calls.RequestLine(first)
	if !slices.Contains(methods, method) || target == "" {
		return invalid("%.100q: a method of %s and a URL expected", first, strings.Join(methods, ", "))
	} else if err != nil {
		return invalid("%w", err)
	}
	u, err := url.Parse(target)
	switch {
	case err != nil:
		return invalid("%.100q is no URL", target)
	case u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Opaque != "":
		return invalid("%.100q: http or https, a host and a path expected", target)
	}
	u.Fragment, u.RawFragment = "", ""
	outbound.KeepEscapes(u)
	if len(lines) > maxHeaders {
		return nil, &httpError{guest.CodeTooLarge, fmt.Errorf("%d headers, at most %d expected", len(lines), maxHeaders)}
	}
	r := &http.Request{Method: method, URL: u, Host: u.Host, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}}
	for _, line := range lines {
		name, value, err := calls.Field(strings.TrimRightFunc(line, unicode.IsSpace)) // released modules may end lines with CRLF
		switch {
		case err != nil:
			return invalid("%w", err)
		case calls.IsHosts(name):
			return invalid("header %s is the host's", name)
		}
		r.Header.Add(name, value)
	}
	if _, set := r.Header["User-Agent"]; !set {
		r.Header.Set("User-Agent", "edgecache")
	}
	if len(body) > 0 {
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		r.ContentLength = int64(len(body))
		r.Body, _ = r.GetBody()
	}
	return r, nil
}

// request returns the request that a guest wants to send, with its secrets, if the
// rules allow it.
func (o *sender) request(head string, body []byte) (*http.Request, error) {
	r, err := parseHead(head, body)
	if err != nil {
		return nil, err
	}
	if o.rules != nil {
		if err := cmp.Or(o.rules.AllowRequest(r.URL), o.rules.AllowRoute(r)); err != nil {
			o.stats.Denied.Add(1)
			return nil, &httpError{guest.CodeDenied, err}
		}
	}
	r.Host = r.URL.Host
	if r.URL.User != nil {
		return nil, &httpError{guest.CodeInvalid, fmt.Errorf("%s: no user in a URL; a header expected", r.URL.Redacted())}
	}
	if placeholderStart.MatchString(r.URL.RequestURI()) || placeholderStart.Match(body) {
		return nil, &httpError{guest.CodeInvalid, errOutsideHeader}
	}
	for _, values := range r.Header {
		for i, value := range values {
			if values[i], err = o.fill(value, r.URL); err != nil {
				o.stats.Denied.Add(1)
				return nil, &httpError{guest.CodeDenied, err}
			}
		}
	}
	if o.known != nil {
		o.known.Remember("requests", secretsOf(r, string(body))...)
	}
	return r, nil
}

// send makes a request, and returns once the headers of the answer have arrived.
// timeout limits the whole exchange, including the body. 0 means that only ctx
// limits it.
func (o *sender) send(ctx context.Context, r *http.Request, timeout time.Duration) (*exchange, error) {
	if _, set := r.Header["Cache-Control"]; !set && registry.IsReadThrough(ctx) {
		r.Header.Set("Cache-Control", "no-cache")
	}
	ctx, cancel := within(ctx, timeout)
	o.stats.Requests.Add(1)
	answer, err := o.transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		err = o.failed(ctx, r, err) // needs ctx to find out why the request failed, so it comes before cancel
		cancel()
		return nil, err
	}
	return &exchange{answer: answer, cancel: cancel}, nil
}

// within returns a context that ends after a timeout. 0 is no timeout.
func within(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout > 0 {
		return context.WithTimeout(ctx, timeout)
	}
	return context.WithCancel(ctx)
}

// failed returns the error for a request without an answer. It names only the
// origin, because paths and queries may contain secrets, which must not get
// into logs.
func (o *sender) failed(ctx context.Context, r *http.Request, err error) error {
	return o.coded(ctx, failedAt(r.Method+" "+r.URL.Scheme+"://"+r.URL.Host, r.URL.Host, err))
}

// A placedError is an error of the network that names its place once.
type placedError struct {
	place string // the request or the socket
	host  string // as place has it
	why   string
	err   error
}

func failedAt(place, host string, err error) error {
	why := err.Error()
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Addr != nil && op.Addr.String() == host {
		why = strings.Replace(why, op.Error(), op.Err.Error(), 1)
	}
	return &placedError{place, host, why, err}
}

func (e *placedError) Error() string { return e.place + ": " + e.why }

func (e *placedError) Unwrap() error { return e.err }

// besides returns the text of an error for a line that has these words already.
func besides(words string, err error) string {
	if e, ok := errors.AsType[*placedError](err); ok && strings.Contains(words, e.host) {
		return strings.Replace(err.Error(), e.Error(), e.why, 1)
	}
	return err.Error()
}

// coded adds the code for the guest to an error of the network.
func (o *sender) coded(ctx context.Context, err error) error {
	if e, ok := errors.AsType[*httpError](err); ok {
		return &httpError{e.code, err}
	}
	if _, denied := errors.AsType[allowlist.Denial](err); denied {
		o.stats.Denied.Add(1)
		return &httpError{guest.CodeDenied, err}
	}
	var timeout interface{ Timeout() bool }
	if ctx.Err() != nil || errors.As(err, &timeout) && timeout.Timeout() {
		return &httpError{guest.CodeTimeout, err}
	}
	return &httpError{guest.CodeUnavailable, err}
}

// receive reads the next part of the answer's body. It returns 0 at the end.
func (e *exchange) receive(b []byte) (int, error) {
	for most := max(leastReceived, e.room); ; {
		n, err := e.answer.Body.Read(b)
		e.excerpt.add(b[:n], e.answer.StatusCode)
		var timeout interface{ Timeout() bool }
		switch {
		case e.read.Add(int64(n)) > most:
			return 0, &httpError{guest.CodeTooLarge, fmt.Errorf("the answer's body is larger than %d bytes", most)}
		case n > 0:
			return n, nil
		case errors.Is(err, io.EOF) || len(b) == 0:
			return 0, nil
		case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
			return 0, &httpError{guest.CodeTimeout, fmt.Errorf("the answer's body: %w", err)}
		case err != nil:
			return 0, &httpError{guest.CodeUnavailable, fmt.Errorf("the answer's body: %w", err)}
		}
	}
}

func (e *exchange) close() {
	_ = e.answer.Body.Close()
	e.cancel()
}
