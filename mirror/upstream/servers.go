package upstream

import (
	"cmp"
	"context"
	"crypto/rand"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	authentication "github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/mirror"
)

// servers sends requests to whichever server of the origin works. Requests are made for the first
// base, and responses seem to come from it, so no entry depends on the server that answered.
type servers struct {
	list    *outbound.Servers
	bases   []*url.URL            // of the key `address`; a service has one, which no instance need have
	equals  []outbound.Candidate  // the server of each base; nil for a service
	service *service              // nil: the origin is none
	auth    *authentication.Login // nil: none
	timeout time.Duration         // the silence after which a read also goes to the next server
	fetches bool                  // no request is a long poll
	repeats bool                  // each request is a read, and has getBody if it has a body
}

// openServers returns the transport to the origin, for useServers.
func (s *Source) openServers(bases []*url.URL, secure certs.Client, transport http.RoundTripper) *servers {
	o := &s.options
	origin := &servers{list: outbound.NewServers(len(bases)), bases: bases, auth: s.auth}
	if o.Service != nil || o.Balance && len(bases) > 1 {
		origin.list = outbound.NewBalancedServers()
	}
	open := func(base *url.URL) http.RoundTripper {
		if transport != nil {
			return transport
		}
		return s.timeout.pool(func(timeout time.Duration) idleCloser { return s.connect(base, secure, timeout) })
	}
	if o.Service != nil {
		secure.ServerName = cmp.Or(secure.ServerName, s.base.Hostname())
		origin.service = &service{Service: o.Service, directory: o.Directory, mark: "edgecache; id=" + rand.Text(),
			timeout: o.Timeout, log: o.Logger.With("registry", o.Name), list: origin.list, open: open}
		return origin
	}
	for _, server := range origin.list.Set(bases, open) {
		origin.equals = append(origin.equals, outbound.Candidate{Server: server, Weight: 1})
	}
	return origin
}

// useServers sets the transports of s. A read that passes may be a long poll, so each server gets the whole time.
func (s *Source) useServers(origin servers) {
	origin.timeout = s.options.Timeout
	s.passes, s.reads, s.queries = &origin, origin.forFetches(false), origin.forFetches(true)
}

// forFetches returns a transport with the connections of s, whose servers share the time of a read.
func (s servers) forFetches(repeats bool) *servers {
	sharing := len(s.bases)
	if s.service != nil || s.list.Balanced() && sharing > outbound.MostReached {
		sharing = outbound.MostReached
	}
	s.timeout, s.fetches, s.repeats = s.timeout/time.Duration(sharing), true, repeats
	return &s
}

// send is a [step].
func (s *servers) send(req *request) (resp response, err error) {
	if s.service != nil {
		if err := s.service.refuseLoop(req.fields); err != nil {
			return resp, err
		}
	}
	if req.onlyReads() && len(s.equals) == 1 { // there is nothing to choose
		return s.ask(req, s.equals[0].Server)
	}
	attempt := func(ctx context.Context, to *outbound.Server) (*outbound.Reply, error) {
		return s.attempt(ctx, req, to)
	}
	switch ctx := req.ctx; {
	case req.isPlainRead() && s.service != nil && asksForFile(req):
		resp.Reply, err = s.readFile(ctx, attempt)
	case req.isPlainRead() || s.repeats:
		resp.Reply, err = s.route(ctx).Read(ctx, 0, s.timeout, attempt)
	default:
		resp.Reply, err = s.route(ctx).Write(ctx, attempt)
	}
	resp.to = req
	return resp, err
}

func (s *servers) route(ctx context.Context) (r outbound.Route) {
	switch {
	case s.service != nil:
		r = s.list.Balance(s.service.choice(ctx, s.service.senderIn(ctx)))
	case s.list.Balanced():
		r = s.list.Balance(s.usableEquals)
	default:
		r = s.list.InOrder()
	}
	if s.fetches {
		return r.Prompt()
	}
	return r
}

func (s *servers) usableEquals(usable func(*outbound.Server) bool) (found []outbound.Candidate, _ error) {
	for _, c := range s.equals {
		if usable(c.Server) {
			found = append(found, c)
		}
	}
	return found, nil
}

// attempt sends a request that was made for the first base to any server.
func (s *servers) attempt(ctx context.Context, req *request, to *outbound.Server) (*outbound.Reply, error) {
	out, isFirst := req.withContext(ctx), to.Base == s.bases[0]
	if s.service == nil && !isFirst { // an instance gets the service's name, and a login signs that
		out.url = moved(*req.url, s.bases[0], to.Base)
	}
	if req.getBody != nil {
		out.body, _ = req.getBody() // it is in memory
	}
	to.NoteHost(req.host)
	resp, err := s.ask(out, to)
	if err != nil {
		return nil, withoutSecrets(err) // later, only its text is left
	}
	for _, name := range [...]string{"Location", "Content-Location"} {
		written := resp.Get(name)
		if written == "" || isFirst {
			continue
		}
		if link, below, ok := mirror.CutLink(written, s.linksOf(to.Base, req.host)); ok && mirror.IsPath(below) {
			resp.Set(name, link.Path+below)
		}
	}
	return resp.Reply, nil
}

func (s *servers) ask(req *request, to *outbound.Server) (response, error) {
	if outbound.Pace(req.ctx); s.auth != nil {
		return withLogin(s.auth, req, func(req *request) (response, error) { return sendTo(req, to) })
	}
	return sendTo(req, to)
}

func sendTo(req *request, to *outbound.Server) (response, error) {
	if pool, ok := to.Transport.(*timedPool); ok { // see [Source.openServers]
		return pool.now().(*connections).send(req)
	}
	return req.over(to.Transport)
}

// linksOf returns how a server may spell its own base URL, each with what the first base has in its
// place. host is that of the request, or "".
func (s *servers) linksOf(base *url.URL, host string) []mirror.Link {
	first, path := s.bases[0], base.EscapedPath()
	links := []mirror.Link{{URL: base.String(), Path: first.String()}, {URL: path, Path: first.EscapedPath()}}
	switch {
	case s.service != nil:
		for _, own := range []string{first.Host, withPortOf(base, cmp.Or(host, first.Host))} {
			links = append(links, mirror.Link{URL: base.Scheme + "://" + own + path, Path: first.String()})
		}
	case host != "":
		for _, own := range []string{host, withPortOf(base, host)} {
			links = append(links, mirror.Link{URL: base.Scheme + "://" + own + path, Path: first.Scheme + "://" + host + first.EscapedPath()})
		}
	}
	return links
}

// withPortOf returns how nginx and Apache name themselves in a redirect: by the name in Host, and their own port.
func withPortOf(server *url.URL, host string) string {
	named := url.URL{Host: host}
	return strings.TrimSuffix(net.JoinHostPort(named.Hostname(), server.Port()), ":")
}

// moved returns the URL that stands for u at another address.
func moved(u url.URL, from, to *url.URL) *url.URL {
	u.Scheme, u.Host = to.Scheme, to.Host
	if below, ok := strings.CutPrefix(u.EscapedPath(), from.EscapedPath()+"/"); ok {
		u.RawPath = to.EscapedPath() + "/" + below
		u.Path, _ = url.PathUnescape(u.RawPath) // both parts are valid
	}
	return &u
}

// have reports whether a URL is on one of the servers, whatever its path is.
func (s *servers) have(u *url.URL) bool {
	var origins []string
	for _, base := range s.bases {
		origins = append(origins, base.Scheme+"://"+base.Host)
	}
	return mirror.ParseHosts(origins).Have(u)
}

// Servers returns what chooses among the origin's servers.
func (s *Source) Servers() *outbound.Servers { return s.reads.list }
