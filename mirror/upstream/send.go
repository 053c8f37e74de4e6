package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Pass sends a request to the origin, once, and follows only redirects to second hosts and to packages outside the base path. It removes the
// hop-by-hop headers in both directions, and adds those of the configuration. The
// reply has its length only in ContentLength.
//
// The origin has Options.Timeout for the head of its response, counted from the end of
// the upload. An error matches [context.DeadlineExceeded] if the origin was too slow,
// and has neither the target nor a secret. ctx bounds the whole exchange, and the caller must end it.
// The caller must close the body, and may do so during a Read. A body that is cut short repeats
// its error.
func (s *Source) Pass(ctx context.Context, r mirror.Passed) (*outbound.Reply, error) {
	if err := mirror.CheckTarget(r.Target); err != nil {
		return nil, err
	}
	// TRACE would show the node's credential to the client.
	if strings.EqualFold(r.Method, http.MethodTrace) || strings.EqualFold(r.Method, http.MethodConnect) {
		return nil, fmt.Errorf("a mirror does not forward the method %s", r.Method)
	}
	ctx = s.withSender(ctx, &r, false)
	s.forward(&r)
	return s.roundTrip(ctx, func() {}, s.passes, &r)
}

// forward turns the fields of a client into those for the origin.
func (s *Source) forward(r *mirror.Passed) {
	reads := r.Reads || r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
	marked := s.options.MarkedHeader(r.Fields)
	r.Fields = slices.DeleteFunc(outbound.WithoutHopByHop(r.Fields), func(f mirror.Field) bool { return !mirror.IsHeader(f) || s.withholds(f.Name, reads) })
	if r.Client != "" {
		r.Fields.Set(mirror.Field{Name: forwardedFor, Value: r.Client})
	}
	if r.Fields.SetAll(marked); r.WebSocket {
		r.Fields = append(r.Fields, mirror.Field{Name: "Connection", Value: "Upgrade"}, mirror.Field{Name: "Upgrade", Value: "websocket"})
	}
}

const forwardedFor = "X-Forwarded-For"

// withholds reports whether a client's header must not reach the origin, although it is end-to-end.
func (s *Source) withholds(name string, reads bool) bool {
	isNodesToken := s.ownCredential && name == "Authorization"
	misleads := slices.Contains(mirror.OtherPath, name) || reads && slices.Contains(mirror.OtherMethod, name)
	return name == "Expect" || isNodesToken || misleads
}

// roundTrip makes one request, and may change its fields. It calls ended if it fails, and otherwise at the
// latest when the body is closed.
func (s *Source) roundTrip(ctx context.Context, ended func(), origin *servers, r *mirror.Passed) (_ *outbound.Reply, err error) {
	ctx, end := s.options.Trace.Start(ctx, "upstream", registry.Key{Registry: s.options.Name})
	defer func() {
		if end(err); err != nil {
			ended()
		}
	}()
	req, err := s.request(ctx, r)
	if err != nil {
		return nil, err
	}
	resp, err := s.reach(origin, req, r.Target)
	if err != nil {
		return nil, withoutSecrets(err)
	}
	if err := s.accept(origin, req, resp, r, ended); err != nil {
		return nil, err
	}
	return resp.Reply, nil
}

// accept turns the origin's response into one for clients.
func (s *Source) accept(origin *servers, req *request, resp response, r *mirror.Passed, ended func()) error {
	if s.options.IsOfRegistry(r.Target) { // Harbor begins a session for each request, which no client of this API needs
		resp.Del("Set-Cookie")
	}
	spendsQuota := tellsOfQuota(resp.Reply)
	refusesLogin := !spendsQuota && s.noteRefusal(req, resp, s.loginErrorOf(origin, req, resp, r.Target))
	_, switched := resp.Body().(io.ReadWriteCloser)
	switched = switched && r.WebSocket && strings.EqualFold(resp.Get("Upgrade"), "websocket")
	if resp.StatusCode < http.StatusOK && !switched {
		resp.Body().Close()
		return fmt.Errorf("the origin answered with status %d, and a mirror switches to no other protocol than a client's WebSocket", resp.StatusCode)
	}
	if resp.EndToEnd(); resp.Get("Date") == "" {
		resp.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	}
	s.rebase(resp.Reply, req)
	if !resp.IsList() {
		resp.Response().Request = nil // it has the node's secrets
	}
	ofSecondHost := resp.to.url.Host != s.base.Host
	if _, arrived := outbound.Arrived(resp.Body()); switched || arrived && !ofSecondHost && !refusesLogin {
		ended() // the transport has let go of the connection, and a WebSocket may be silent for any time
	} else {
		resp.SetBody(&body{from: resp.Body(), ended: ended, ofSecondHost: ofSecondHost, refusesLogin: refusesLogin, spendsQuota: spendsQuota})
	}
	if r.Method != http.MethodPost || resp.StatusCode != http.StatusOK {
		return nil
	}
	return s.withoutLogin(req.fields, r.Target, resp.Reply)
}

// request returns the request for the origin. Its URL is put together from parts and
// never parsed, so that no target can name another host.
func (s *Source) request(ctx context.Context, r *mirror.Passed) (*request, error) {
	path, query, asks := strings.Cut(mirror.Encoded(r.Target), "?")
	req := &request{ctx: ctx, method: r.Method, url: s.urlOf(s.base.EscapedPath() + path), fields: r.Fields}
	req.url.RawQuery, req.url.ForceQuery = query, asks

	if !s.options.PreserveHost {
		req.fields.Del("Host")
	} else if s.routedByHost {
		return nil, mirror.NotSentError("preserve_host cannot go through HTTP_PROXY; add the origin to NO_PROXY, or give it an address with https://")
	}
	if err := s.addConfigured(&req.fields); err != nil {
		return nil, withoutSecrets(err)
	}
	if s.options.Inject != nil {
		traced := http.Header{}
		s.options.Inject(ctx, traced)
		req.fields.SetAll(traced)
	}
	req.host = req.fields.Get("Host")
	req.fields = slices.DeleteFunc(req.fields, func(f mirror.Field) bool { return f.Name == "Host" || isNoAgent(f) })
	req.closes = slices.ContainsFunc(req.fields, logsConnectionIn)
	if r.Body != nil && r.Length != 0 {
		if err := s.setBody(req, r); err != nil {
			return nil, err
		}
	}
	return req, nil
}

// urlOf returns the URL of an escaped path on the origin's host.
func (s *Source) urlOf(path string) *url.URL {
	u := &url.URL{Scheme: s.base.Scheme, Host: s.base.Host, RawPath: path}
	u.Path, _ = url.PathUnescape(path) // CheckTarget has seen the escapes
	return u
}

// isRoutedByHost reports whether a request goes to a proxy without a tunnel. That connects to whatever Host names.
func isRoutedByHost(u *url.URL) bool {
	proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}) // the transport reports the error
	return u.Scheme == "http" && proxy != nil && !strings.HasPrefix(proxy.Scheme, "socks")
}

// addConfigured adds the keys `headers` and `token_file`, with the secrets that their files have now.
func (s *Source) addConfigured(fields *mirror.Fields) (err error) {
	for _, f := range s.configured {
		if f.Value, err = outbound.FillHeader(f.Name, f.Value); err != nil {
			return err
		}
		fields.Set(f)
	}
	if token := s.token.Get(); token != "" {
		fields.Set(mirror.Field{Name: "Authorization", Value: "Bearer " + token})
	}
	return nil
}

// logsConnectionIn reports whether a field has a credential that may count for all later requests on its
// connection. Those would be of other clients.
func logsConnectionIn(f mirror.Field) bool {
	if f.Name != "Authorization" {
		return false
	}
	scheme, _, _ := strings.Cut(f.Value, " ")
	return strings.EqualFold(scheme, "NTLM") || strings.EqualFold(scheme, "Negotiate") || strings.EqualFold(scheme, "Kerberos")
}

// rebase takes the address off a redirect. With its host, clients would go past the mirror,
// and with its path they would ask for that path twice.
func (s *Source) rebase(reply *outbound.Reply, req *request) {
	location := reply.Get("Location")
	if location == "" {
		return
	}
	scheme, path := s.base.Scheme+"://", s.base.EscapedPath()
	links := []mirror.Link{{URL: scheme + s.base.Host + path}, {URL: path}}
	toTLS := s.options.Website && s.base.Scheme == "https" && req.fields.Get("X-Forwarded-Proto") == "http" // a path would make a loop
	if toTLS && mirror.SameHost(s.base.Host, req.host) {
		links = links[1:]
	}
	if s.options.PreserveHost && req.host != "" && !toTLS {
		links = append(links, mirror.Link{URL: scheme + req.host + path}, mirror.Link{URL: scheme + withPortOf(s.base, req.host) + path})
	}
	if _, below, ok := mirror.CutLink(location, links); ok && mirror.IsPath(below) {
		reply.Set("Location", below)
	}
}

// A quietError has the text of its cause without secrets.
type quietError struct {
	text  string
	cause error
}

func (e *quietError) Error() string { return e.text }
func (e *quietError) Unwrap() error { return e.cause }

// withoutSecrets hides secrets in an error. Errors of net/http quote what they cannot
// read, which may be a part of one client's response. An error of a fetch reaches other
// clients, so only errors that no response can shape keep their quotations.
func withoutSecrets(err error) error {
	text := err.Error()
	if _, network := errors.AsType[*net.OpError](err); !network {
		text, _, _ = strings.Cut(text, `"`)
		if before, _, quotes := strings.Cut(text, "malformed MIME header"); quotes {
			text = before + "malformed header"
		}
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		err = errors.Join(err, context.DeadlineExceeded)
	}
	return &quietError{text: outbound.Redact(strings.TrimRight(text, ": ")), cause: err}
}
