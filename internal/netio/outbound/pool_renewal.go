package outbound

import (
	"crypto/tls"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// renewalCheck is for how long new requests may take open connections after their
// certificate or their authorities were renewed.
const renewalCheck = time.Second

// A renewing transport replaces itself when the files of its TLS settings change.
//
// A connection keeps its client certificate, and some servers check that at each
// request. Closing the idle connections would miss one of HTTP/2 that has a watch,
// and closing all would cut off responses. So the old transport only gets no further requests.
type renewing struct {
	first *http.Transport // has the settings of all
	tls   certs.Client
	names *Names
	moved movedHosts

	mu       sync.Mutex // protects the fields below
	renewals uint64     // of tls, when current was made
	current  *http.Transport
	retired  *http.Transport // the one before current; earlier ones end their connections by the idle timeout
}

func newRenewing(t *http.Transport, secure certs.Client) *renewing {
	r := &renewing{first: t, tls: secure, names: new(Names), renewals: secure.Renewals(0), current: t, retired: t}
	t.TLSClientConfig = secure.Config()
	return r
}

// transport returns the transport for a request. It checks the files, unless that was done within maxAge.
func (r *renewing) transport(req *http.Request, maxAge time.Duration) *http.Transport {
	if req.URL.Scheme != "https" { // a clone lacks the protocols that were registered
		return r.first
	}
	renewals := r.tls.Renewals(maxAge)
	r.mu.Lock()
	defer r.mu.Unlock()
	if renewals > r.renewals {
		next, config := r.first.Clone(), r.tls.Config()
		config.NextProtos, next.TLSClientConfig = next.TLSClientConfig.NextProtos, config
		r.renewals, r.current, r.retired = renewals, next, r.current
		r.retired.CloseIdleConnections()
	}
	return r.current
}

// roundTrip sends a request. If the server's certificate is refused, nothing was sent, and
// authorities that are newer than the last check get their turn at once.
func (r *renewing) roundTrip(req *http.Request) (*http.Response, error) {
	t := r.transport(req, renewalCheck)
	resp, err := r.send(t, req)
	if _, unverified := errors.AsType[*tls.CertificateVerificationError](err); !unverified {
		return resp, err
	}
	next := r.transport(req, 0)
	if again, ok := rewound(req); ok && next != t {
		return r.send(next, again)
	}
	return nil, err
}

// send uses t, unless the request's host has moved.
func (r *renewing) send(t *http.Transport, req *http.Request) (*http.Response, error) {
	resp, err := r.moved.transport(r.names, req, t).RoundTrip(req)
	failed := err != nil && err != errSent // which only tells that an idle connection has ended
	if failed || err == nil && resp.StatusCode >= http.StatusInternalServerError {
		r.names.noteFailure(req.Context(), nameOf(req.URL))
	}
	return resp, err
}

// rewound returns a request whose body begins anew, if that is possible.
func rewound(req *http.Request) (_ *http.Request, ok bool) {
	if req.GetBody == nil {
		return req, req.Body == nil || req.Body == http.NoBody
	}
	again := *req
	var err error
	again.Body, err = req.GetBody()
	return &again, err == nil
}

func (r *renewing) closeIdle() {
	r.moved.closeIdle()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.first.CloseIdleConnections()
	r.retired.CloseIdleConnections()
	r.current.CloseIdleConnections()
}
