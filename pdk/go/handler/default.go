package handler

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"reflect"
	"strings"
)

// Middleware often takes http.DefaultTransport for an *http.Transport, and makes its client from a
// clone. So the default is one. It hands each request to [Transport] as a registered protocol.
// A clone loses those protocols and keeps the dialers, so it reaches [Transport] by a [loopback].
func init() {
	t := &http.Transport{DialContext: dialer("http", ":80"), DialTLSContext: dialer("https", ":443"), DisableKeepAlives: true, DisableCompression: true}
	for _, scheme := range []string{"", "http", "https"} {
		t.RegisterProtocol(scheme, protocol{})
	}
	http.DefaultTransport = t
}

// A protocol is a [Transport] below an [http.Transport].
type protocol struct{}

// RoundTrip takes the body out of the wrapper that net/http has put around it, so that an unread one stays outside the module.
func (protocol) RoundTrip(r *http.Request) (*http.Response, error) {
	wrapper := reflect.Indirect(reflect.ValueOf(r.Body))
	if wrapper.Kind() == reflect.Struct && wrapper.Type().String() == "http.readTrackingBody" {
		if inner := wrapper.FieldByName("ReadCloser"); inner.IsValid() {
			r = r.WithContext(r.Context())
			r.Body = inner.Interface().(io.ReadCloser)
		}
	}
	return Transport{}.RoundTrip(r)
}

func dialer(scheme, defaultPort string) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		near, far := net.Pipe()
		return &loopback{Conn: near, far: far, scheme: scheme, host: strings.TrimSuffix(address, defaultPort)}, nil
	}
}

// A loopback is a connection for one request of HTTP/1.1. Its first Read takes the request that is
// written to it, and fetches that.
type loopback struct {
	net.Conn
	far          net.Conn // gets what is written
	scheme, host string
	response     *bytes.Buffer // nil: nothing is fetched yet
}

func (l *loopback) Read(buffer []byte) (int, error) {
	if l.response == nil {
		l.response = new(bytes.Buffer)
		if err := l.fetch(); err != nil {
			l.response.Reset()
			return 0, err
		}
	}
	return l.response.Read(buffer)
}

func (l *loopback) fetch() error {
	r, err := http.ReadRequest(bufio.NewReader(l.far))
	if err != nil {
		return err
	}
	r.URL.Scheme, r.URL.Host = l.scheme, l.host
	// These are net/http's own, and would enter the cache key.
	r.Header.Del("Connection")
	r.Header.Del("Content-Length")
	if r.UserAgent() == "Go-http-client/1.1" {
		r.Header.Del("User-Agent")
	}
	response, err := Transport{}.RoundTrip(r)
	if err != nil {
		return err
	}
	response.Close = true
	return response.Write(l.response)
}
