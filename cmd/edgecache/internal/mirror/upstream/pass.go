package upstream

import (
	"cmp"
	"context"
	"io"
	"net/http"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Most reads that pass are one exchange with one server, and no rule changes their response. They go
// from one connection to the other as lists of fields. Any other request or response goes
// to the code of [Source.Send], and tests hold both ways to the same results.

// Pass is [Source.Send] for a request whose header is in r.Fields.
func (s *Source) Pass(ctx context.Context, r mirror.Passed) (*outbound.Reply, error) {
	if reply, err := s.relay(ctx, &r); err != outbound.ErrDeclined {
		return reply, err
	}
	r.Header = r.Fields.Header()
	return replyOf(s.Send(ctx, r))
}

func replyOf(resp *http.Response, err error) (*outbound.Reply, error) {
	if err != nil {
		return nil, err
	}
	return outbound.ReplyOf(resp), nil
}

// relay returns [outbound.ErrDeclined] if the request needs [Source.Send].
func (s *Source) relay(ctx context.Context, r *mirror.Passed) (*outbound.Reply, error) {
	server := s.onlyServer()
	if server == nil {
		return nil, outbound.ErrDeclined
	}
	read, usual := s.readOf(r, make([]outbound.Field, 0, usualFields))
	if !usual {
		return nil, outbound.ErrDeclined
	}
	switch reply, err := server.Relay(ctx, &read); {
	case err == outbound.ErrDeclined:
		return nil, err
	case err != nil:
		return nil, withoutSecrets(err)
	default:
		return s.acceptRelayed(ctx, r, reply)
	}
}

// usualFields fit on the stack.
const usualFields = 24

// onlyServer returns the connections for reads if the node adds nothing to a read, and sends it nowhere else. Otherwise it returns nil.
func (s *Source) onlyServer() *outbound.Inline {
	o := &s.options
	adds := s.ownCredential || s.auth != nil || len(o.Headers) > 0 || o.Token != "" || o.TokenFile != "" || o.Inject != nil || o.Trace != nil
	follows := len(s.hosts.Hosts) > 0 || o.ContainerRegistry || s.servesPackages()
	if adds || follows || len(s.passes.equals) != 1 {
		return nil
	}
	if pool, ok := s.passes.equals[0].Transport.(*timedPool); ok { // see [Source.openServers]
		return pool.now().(*connections).reads
	}
	return nil
}

// readOf returns the read for the origin, with its fields in room.
func (s *Source) readOf(r *mirror.Passed, room []outbound.Field) (read outbound.Read, usual bool) {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	if !reads || r.Body != nil || r.WebSocket || r.Client == "" || mirror.CheckTarget(r.Target) != nil {
		return read, false
	}
	host, agents := "", 0
	for _, f := range r.Fields {
		if f.Name == "User-Agent" {
			if agents++; agents > 1 || f.Value == "" { // net/http leaves these out
				return read, false
			}
		}
		switch {
		case f.Name == "Connection" && !outbound.NamesNoHeader(f.Value), f.Name == "Authorization" && logsConnectionIn(f.Value), s.restores(f):
			return read, false
		case f.Name == "Host":
			host = cmp.Or(host, f.Value)
		case f.IsHeader() && outbound.IsEndToEnd(f.Name) && !s.withholds(f.Name, true) && f.Name != forwardedFor:
			room = append(room, outbound.Field(f))
		}
	}
	if !s.options.PreserveHost || host == "" {
		host = s.base.Host
	}
	return outbound.Read{Method: r.Method, Target: s.base.EscapedPath() + mirror.Encoded(r.Target), Host: host,
		Fields: append(room, outbound.Field{Name: forwardedFor, Value: r.Client})}, true
}

// restores reports whether a field is the mark of a header that a client could not send, see [Source.forward].
func (s *Source) restores(f mirror.Field) bool {
	mark, of := f.Mark()
	return mark != "" && (of.Name == forwardedFor || s.withholds(of.Name, true))
}

// acceptRelayed is [Source.accept] for the reply to a read.
func (s *Source) acceptRelayed(ctx context.Context, r *mirror.Passed, reply *outbound.Reply) (*outbound.Reply, error) {
	from := reply.Body()
	if reply.IsList() && reply.StatusCode < http.StatusBadRequest && reply.Get("Location") == "" && reply.Get("Date") != "" {
		reply.EndToEnd()
		if _, arrived := outbound.Arrived(from); !arrived {
			reply.SetBody(&body{from: from, abort: closing(from)})
		}
		return reply, nil
	}
	r.Header = r.Fields.Header()
	s.forward(r)
	req, err := s.request(ctx, *r)
	if err != nil {
		from.Close()
		return nil, err
	}
	resp := reply.Response()
	resp.Request = req
	return replyOf(resp, s.accept(req, resp, r, closing(from)))
}

// closing returns the function that aborts an exchange without a context of its own.
func closing(body io.Closer) context.CancelFunc { return func() { body.Close() } }
