package outbound

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
)

// A Route takes one request from server to server, until one has answered.
type Route struct {
	servers *Servers
	order   order
	prompt  bool // see [Route.Prompt]
}

// An order chooses the servers for one request, and remembers for later ones what became of it.
type order interface {
	// next returns a server that the request has not had, or why there is none.
	next() (*Server, error)
	// ended is called once for each server of next, when its response has begun or failed.
	ended(server *Server, err error)
	leave(failed *Server)
	use(answered *Server)
}

var errNoServer = errors.New("no server is left")

// A SendTo sends a request with this context to a server.
type SendTo func(ctx context.Context, to *Server) (*Reply, error)

// Write sends a request that must not arrive twice. It goes on to the next server only if the
// request was certainly not sent. See [OutcomeOf] for what its results mean.
func (r Route) Write(ctx context.Context, send SendTo) (*Reply, error) {
	var failed error
	for {
		server, none := r.order.next()
		if none != nil {
			return nil, cmp.Or(failed, none)
		}
		began, ended := time.Now(), r.meter(server)
		resp, err := send.traced(ctx, server)
		ended(err)
		r.order.ended(server, err)
		switch {
		case err == nil && isUnavailable(resp.StatusCode):
			r.order.leave(server)
			return resp, nil
		case err == nil:
			r.order.use(server)
			return resp, nil
		}
		r.blame(ctx, server, time.Since(began))
		failed = after(err, failed)
		if OutcomeOf(nil, err) != NotSent || ctx.Err() != nil {
			return nil, failed
		}
	}
}

// Read sends a request that may be repeated. It asks the next server after an error, after a status
// from 502 to 504, or when a server has been silent for hold plus patience. hold is how long a server
// may delay a long poll. The silent server can still win (a hedged request), so calls of send overlap.
//
// The caller must end ctx when it has read the response.
func (r Route) Read(ctx context.Context, hold, patience time.Duration, send SendTo) (*Reply, error) {
	server, none := r.order.next()
	if none != nil {
		return nil, none
	}
	as := &attempts{Route: r, hold: hold, patience: patience, send: send}
	return as.begin(ctx, server)
}

// blame leaves a server that has not answered, unless the client gave it no time.
// A noticeable wait is enough, or impatient clients would never leave a server that hangs.
func (r Route) blame(ctx context.Context, server *Server, silent time.Duration) {
	if !errors.Is(context.Cause(ctx), context.Canceled) || silent >= silence.Noticeable {
		r.order.leave(server)
	}
}

func isUnavailable(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
}

// after adds only the text of earlier errors, because the last one decides whether a write was sent.
func after(last, earlier error) error {
	if earlier == nil {
		return last
	}
	return fmt.Errorf("%w; before: %s", last, earlier.Error())
}
