// Package httpclient lets net/http send its requests through the host, so that an
// [http.Client], and any library that takes one, works in an adapter. It needs ABI 1.3.
// net/http makes a module of about 10 MB; [edgecache.NewRequest] is the small way.
//
// For a library that takes no client, set http.DefaultTransport to [Transport].
//
// Under go test the requests go to [edgecache.Exchanges], or to [edgecache.Live].
package httpclient

import (
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
)

// New returns a client with a [Transport]. It follows redirects as far as the grants
// allow.
func New() *http.Client { return &http.Client{Transport: Transport{}} }

// A Transport sends requests through the host, which applies the grants, TLS, secrets
// and logins of the registry. All goroutines stand still until the head of an answer has
// arrived. Reading its body blocks only the reader, so a watch can follow a stream.
//
// Headers that belong to the host, such as Host and Accept-Encoding, are left out.
type Transport struct{}

const maxSent = 1 << 20

// RoundTrip implements [http.RoundTripper].
func (Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	request, err := convert(r)
	if err != nil {
		return nil, err
	}
	answer, err := request.Send()
	if err != nil {
		return nil, failure(r.Context(), err)
	}
	status := answer.Status()
	response := &http.Response{
		Status: strconv.Itoa(status) + " " + http.StatusText(status), StatusCode: status,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, ContentLength: -1, Request: r,
	}
	for line := range strings.Lines(answer.Headers()) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		response.Header.Add(name, value)
	}
	if n, err := strconv.ParseInt(response.Header.Get("Content-Length"), 10, 64); err == nil {
		response.ContentLength = n
	}
	from, err := edgecache.Body(answer)
	if err != nil {
		answer.Close()
		return nil, err
	}
	response.Body = &body{from, r.Context(), context.AfterFunc(r.Context(), func() { from.Close() })}
	return response, nil
}

func convert(r *http.Request) (*edgecache.Request, error) {
	method := r.Method
	if method == "" {
		method = http.MethodGet
	}
	url := *r.URL
	url.User = nil // the client has made a header of it
	request := edgecache.NewRequest(method, url.String())
	if r.Body != nil {
		defer r.Body.Close()
		sent, err := io.ReadAll(io.LimitReader(r.Body, maxSent+1))
		if err != nil {
			return nil, err
		}
		if len(sent) > maxSent {
			return nil, edgecache.Failed(edgecache.ErrTooLarge, "a body of at most %d bytes expected", maxSent)
		}
		request.Body(sent)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if !ofTheHost(http.CanonicalHeaderKey(name)) {
			for _, value := range r.Header[name] {
				request.Header(name, value)
			}
		}
	}
	if deadline, ok := r.Context().Deadline(); ok {
		request.Timeout(max(time.Until(deadline), time.Millisecond))
	}
	return request, r.Context().Err()
}

func ofTheHost(name string) bool {
	switch name {
	case "Host", "Connection", "Content-Length", "Transfer-Encoding", "Upgrade", "Te", "Trailer", "Keep-Alive", "Expect", "Accept-Encoding":
		return true
	}
	return strings.HasPrefix(name, "Proxy-")
}

// A body ends with the context of its request.
type body struct {
	from io.ReadCloser
	ctx  context.Context
	stop func() bool
}

func (b *body) Read(buffer []byte) (int, error) {
	n, err := b.from.Read(buffer)
	if err != nil && err != io.EOF {
		err = failure(b.ctx, err)
	}
	return n, err
}

func (b *body) Close() error {
	b.stop()
	b.from.Close() // net/http allows a second Close
	return nil
}
