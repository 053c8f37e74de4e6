package outbound

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
)

// An Outcome is what a proxy knows of a write that it has passed on.
type Outcome int

// The outcomes of a write.
const (
	Unknown Outcome = iota // it may have happened: verify the copies, keep them for an outage, and never repeat it
	NotSent                // no server has seen it
	Refused                // the server has rejected it
	Done                   // the copies are outdated
)

// OutcomeOf classifies the results of a write. A server that fails may have applied it before.
func OutcomeOf(resp *http.Response, err error) Outcome {
	_, unconnected := errors.AsType[unconnectedError](err)
	switch op, ok := errors.AsType[*net.OpError](err); {
	case unconnected, ok && op.Op == "dial":
		return NotSent
	case err != nil, resp.StatusCode >= http.StatusInternalServerError:
		return Unknown
	case resp.StatusCode >= http.StatusBadRequest:
		return Refused
	}
	return Done
}

// An unconnectedError is that of a request that never got a connection. The errors of a
// TLS handshake and of an HTTP proxy have no type that says so.
type unconnectedError struct{ error }

func (e unconnectedError) Unwrap() error { return e.error }

func (send SendTo) traced(ctx context.Context, to *Server) (*Reply, error) {
	var wanted, got atomic.Bool
	resp, err := send(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { wanted.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { got.Store(true) },
	}), to)
	if err != nil && wanted.Load() && !got.Load() {
		err = unconnectedError{err}
	}
	return resp, err
}
