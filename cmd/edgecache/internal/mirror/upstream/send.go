package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Send passes a request to the origin, once, and follows only redirects to second hosts and to packages outside the base path. It removes the
// hop-by-hop headers in both directions, and adds those of the configuration. The
// response has its length only in ContentLength.
//
// The origin has Options.Timeout for the head of its response, counted from the end of
// the upload. An error matches [context.DeadlineExceeded] if the origin was too slow,
// and has neither the target nor a secret. ctx bounds the whole exchange. The caller
// must close the body, and may do so during a Read. A body that is cut short repeats
// its error.
func (s *Source) Send(ctx context.Context, r mirror.Passed) (*http.Response, error) {
	if err := mirror.CheckTarget(r.Target); err != nil {
		return nil, err
	}
	// TRACE would show the node's credential to the client.
	if strings.EqualFold(r.Method, http.MethodTrace) || strings.EqualFold(r.Method, http.MethodConnect) {
		return nil, fmt.Errorf("a mirror does not forward the method %s", r.Method)
	}
	if r.Header == nil {
		r.Header = http.Header{}
	}
	ctx, abort := context.WithCancel(s.withSender(ctx, &r, false))
	s.forward(&r)
	return s.roundTrip(ctx, abort, s.passes, r)
}

// forward turns the headers of a client into those for the origin. [Source.readOf] does that for a list.
func (s *Source) forward(r *mirror.Passed) {
	h, reads := r.Header, r.Reads || r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
	mirror.EndToEnd(h)
	maps.DeleteFunc(h, func(name string, _ []string) bool { return s.withholds(name, reads) })
	if r.Client != "" {
		h[forwardedFor] = []string{r.Client}
	}
	maps.Copy(h, s.options.MarkedHeader(r.Fields))
	if r.WebSocket {
		h["Connection"], h["Upgrade"] = []string{"Upgrade"}, []string{"websocket"}
	}
	if h["User-Agent"] == nil {
		h["User-Agent"] = []string{""} // or net/http writes its own
	}
}

const forwardedFor = "X-Forwarded-For"

// withholds reports whether a client's header must not reach the origin, although it is end-to-end.
func (s *Source) withholds(name string, reads bool) bool {
	isNodesToken := s.ownCredential && name == "Authorization"
	misleads := slices.Contains(mirror.OtherPath, name) || reads && slices.Contains(mirror.OtherMethod, name)
	return name == "Expect" || isNodesToken || misleads
}

// roundTrip makes one request. It calls abort, which ends ctx, if it fails, and
// otherwise at the latest when the body is closed.
func (s *Source) roundTrip(ctx context.Context, abort context.CancelFunc, transport http.RoundTripper, r mirror.Passed) (resp *http.Response, err error) {
	ctx, end := s.options.Trace.Start(ctx, "upstream", registry.Key{Registry: s.options.Name})
	defer func() {
		if end(err); err != nil {
			abort()
		}
	}()
	req, err := s.request(ctx, r)
	if err != nil {
		return nil, err
	}
	if resp, err = s.reach(transport, req, r.Target); err != nil {
		return nil, withoutSecrets(err)
	}
	if err := s.accept(req, resp, &r, abort); err != nil {
		return nil, err
	}
	return resp, nil
}

// accept turns the origin's response into one for clients. See [Source.acceptRelayed] for those that do without it.
func (s *Source) accept(req *http.Request, resp *http.Response, r *mirror.Passed, abort context.CancelFunc) error {
	if s.options.IsOfRegistry(r.Target) { // Harbor begins a session for each request, which no client of this API needs
		delete(resp.Header, "Set-Cookie")
	}
	spendsQuota := tellsOfQuota(resp, abort)
	refusesLogin := !spendsQuota && s.noteRefusal(req, resp) && resp.StatusCode == http.StatusUnauthorized
	_, switched := resp.Body.(io.ReadWriteCloser)
	switched = switched && r.WebSocket && strings.EqualFold(resp.Header.Get("Upgrade"), "websocket")
	if resp.StatusCode < http.StatusOK && !switched {
		resp.Body.Close()
		return fmt.Errorf("the origin answered with status %d, and a mirror switches to no other protocol than a client's WebSocket", resp.StatusCode)
	}
	mirror.EndToEnd(resp.Header)
	maps.DeleteFunc(resp.Header, func(name string, _ []string) bool { return !httpguts.ValidHeaderFieldName(name) }) // net/http lets spaces in
	if resp.Header["Date"] == nil {
		resp.Header["Date"] = []string{time.Now().UTC().Format(http.TimeFormat)}
	}
	s.rebase(resp.Header, req)
	ofSecondHost := resp.Request != nil && resp.Request.URL.Host != s.base.Host
	resp.Request = nil // it has the node's secrets
	if _, arrived := outbound.Arrived(resp.Body); switched || arrived && !ofSecondHost && !refusesLogin {
		abort() // the transport has let go of the connection, and a WebSocket may be silent for any time
	} else {
		resp.Body = &body{from: resp.Body, abort: abort, ofSecondHost: ofSecondHost, refusesLogin: refusesLogin, spendsQuota: spendsQuota}
	}
	if r.Method != http.MethodPost || resp.StatusCode != http.StatusOK {
		return nil
	}
	return s.withoutLogin(req.Header, r.Target, resp)
}

// request returns the request for the origin. Its URL is put together from parts and
// never parsed, so that no target can name another host.
func (s *Source) request(ctx context.Context, r mirror.Passed) (*http.Request, error) {
	path, query, asks := strings.Cut(mirror.Encoded(r.Target), "?")
	u := s.urlOf(s.base.EscapedPath() + path)
	u.RawQuery, u.ForceQuery = query, asks

	if !s.options.PreserveHost {
		delete(r.Header, "Host")
	} else if s.options.Service == nil && slices.ContainsFunc(s.reads.bases, isRoutedByHost) {
		return nil, mirror.NotSentError("preserve_host cannot go through HTTP_PROXY; add the origin to NO_PROXY, or give it an address with https://")
	}
	if err := s.addConfigured(r.Header); err != nil {
		return nil, withoutSecrets(err)
	}
	if s.options.Inject != nil {
		s.options.Inject(ctx, r.Header)
	}
	req := &http.Request{Method: r.Method, URL: u, Host: r.Header.Get("Host"), Header: r.Header}
	req.Close = slices.ContainsFunc(r.Header["Authorization"], logsConnectionIn)
	if r.Body != nil && r.Length != 0 {
		if err := s.setBody(req, r); err != nil {
			return nil, err
		}
	}
	return req.WithContext(outbound.WithDials(ctx)), nil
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
func (s *Source) addConfigured(h http.Header) error {
	if len(s.options.Headers) > 0 {
		configured, err := outbound.Credentials{Headers: s.options.Headers}.Header()
		if err != nil {
			return err
		}
		maps.Copy(h, configured)
	}
	outbound.Authorize(h, nil, s.token.Get())
	return nil
}

// logsConnectionIn reports whether a credential may count for all later requests on its
// connection. Those would be of other clients.
func logsConnectionIn(authorization string) bool {
	scheme, _, _ := strings.Cut(authorization, " ")
	return strings.EqualFold(scheme, "NTLM") || strings.EqualFold(scheme, "Negotiate") || strings.EqualFold(scheme, "Kerberos")
}

// rebase takes the address off a redirect. With its host, clients would go past the mirror,
// and with its path they would ask for that path twice.
func (s *Source) rebase(h http.Header, req *http.Request) {
	location := h.Get("Location")
	if location == "" {
		return
	}
	scheme, path := s.base.Scheme+"://", s.base.EscapedPath()
	links := []mirror.Link{{URL: scheme + s.base.Host + path}, {URL: path}}
	toTLS := s.options.Website && s.base.Scheme == "https" && req.Header.Get("X-Forwarded-Proto") == "http" // a path would make a loop
	if s.options.PreserveHost && req.Host != "" && !toTLS {
		links = append(links, mirror.Link{URL: scheme + req.Host + path}, mirror.Link{URL: scheme + withPortOf(s.base, req.Host) + path})
	}
	if _, below, ok := mirror.CutLink(location, links); ok && mirror.IsPath(below) {
		h.Set("Location", below)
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
