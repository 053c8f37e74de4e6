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
type SendTo func(ctx context.Context, to *Server) (*http.Response, error)

// Write sends a request that must not arrive twice. It goes on to the next server only if the
// request was certainly not sent. See [OutcomeOf] for what its results mean.
func (r Route) Write(ctx context.Context, send SendTo) (*http.Response, error) {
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
		case err == nil && isUnavailable(resp):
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
func (r Route) Read(ctx context.Context, hold, patience time.Duration, send SendTo) (*http.Response, error) {
	running := attempts{Route: r, ended: make(chan attempt), cancels: map[*Server]context.CancelFunc{}}
	defer running.abandon()
	var unavailable *http.Response
	var failed, none error
	var asked time.Duration // when the last server was
	for first := true; ; first = false {
		var server *Server
		if first || ctx.Err() == nil {
			server, none = running.start(ctx, send)
		}
		if len(running.cancels) == 0 {
			break
		}
		var a attempt
		var ended bool
		switch left := asked + hold + patience - r.servers.now(); {
		case server != nil:
			asked = r.servers.now()
			a, ended = running.nextUnlessSilent(server, asked, hold+patience)
		case r.prompt && left > 0: // a service may have a further instance by then
			a, ended = running.next(time.After(left))
		default:
			a, ended = running.next(nil)
		}
		switch {
		case !ended:
		case a.err != nil:
			r.blame(ctx, a.server, a.took-hold)
			failed = after(a.err, failed)
		case isUnavailable(a.resp):
			closeBody(unavailable)
			unavailable = a.resp
		default:
			closeBody(unavailable)
			r.order.use(a.server)
			return a.resp, nil
		}
	}
	if unavailable != nil {
		return unavailable, nil
	}
	return nil, cmp.Or(failed, none)
}

// blame leaves a server that has not answered, unless the client gave it no time.
// A noticeable wait is enough, or impatient clients would never leave a server that hangs.
func (r Route) blame(ctx context.Context, server *Server, silent time.Duration) {
	if !errors.Is(context.Cause(ctx), context.Canceled) || silent >= silence.Noticeable {
		r.order.leave(server)
	}
}

func isUnavailable(resp *http.Response) bool {
	return resp.StatusCode >= http.StatusBadGateway && resp.StatusCode <= http.StatusGatewayTimeout
}

// after adds only the text of earlier errors, because the last one decides whether a write was sent.
func after(last, earlier error) error {
	if earlier == nil {
		return last
	}
	return fmt.Errorf("%w; before: %s", last, earlier.Error())
}
