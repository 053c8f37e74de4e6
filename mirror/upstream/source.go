package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	authentication "github.com/edgecache/edgecache/internal/netio/outbound/login"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/stranger"
	"github.com/edgecache/edgecache/registry"
)

// A Source is the origin of one mirror. It is safe for concurrent use.
type Source struct {
	options       mirror.Options
	base          *url.URL
	ownCredential bool
	routedByHost  bool          // see [isRoutedByHost]
	configured    mirror.Fields // the key `headers`
	token         *outbound.Renewed
	reads, passes *servers
	queries       *servers              // for the fetches of a [mirror.Content]
	auth          *authentication.Login // nil: none
	hosts         secondHosts
	timeout       *headTimeout
	identity      string
	logins        *atomic.Pointer[mirror.Logins]
	settings      map[*mirror.Rule]ruleDigests // see [Source.identify]
	refusal       *refusal
	tokens        *tokens
	quotas        *quotas
	ledger        *stranger.Ledger
}

// New returns a source, or all mistakes in the options. It makes no request.
func New(o mirror.Options) (*Source, error) { return NewWithTransport(o, nil) }

// NewWithTransport is [New] with a transport in place of the connections to the origin, unless that is nil.
// Simulated time stands still while a socket is read.
func NewWithTransport(o mirror.Options, transport http.RoundTripper) (*Source, error) {
	o = o.WithDefaults()
	if err := o.Validate(); err != nil {
		return nil, err
	}
	var bases []*url.URL
	for _, address := range o.Servers() {
		base, _ := url.Parse(address) // it is valid
		bases = append(bases, base)
	}
	secure, tlsErr := o.TLS.Load(outbound.CAReplace, o.Logger)
	token, tokenErr := outbound.Token("token", o.Token, o.TokenFile).Renewed(o.Logger)
	timeout := new(headTimeout)
	timeout.set(o.Timeout)
	hosts, hostsErr := newSecondHosts(&o, timeout)
	auth, authErr := openAuth(&o, bases)
	if err := errors.Join(tlsErr, tokenErr, hostsErr, authErr); err != nil {
		return nil, err
	}
	s := &Source{options: o, base: bases[0], ownCredential: o.OwnCredential(), token: token, hosts: hosts, timeout: timeout, refusal: new(refusal), tokens: newTokens(), quotas: newQuotas(), auth: auth, ledger: new(stranger.Ledger)}
	s.routedByHost = o.Service == nil && slices.ContainsFunc(bases, isRoutedByHost)
	for _, name := range slices.Sorted(maps.Keys(o.Headers)) {
		s.configured = append(s.configured, headers.NewField(name, o.Headers[name]))
	}
	s.useServers(*s.openServers(bases, secure, transport))
	s.identify()
	s.logins = new(atomic.Pointer[mirror.Logins])
	s.logins.Store(&mirror.Logins{})
	s.ReadLogin("")
	return s, nil
}

// WithInherited returns a source that has the connections of s, and the keys that a leaf learns after it has opened s.
// The timeout belongs to the connections, so it changes for s too.
func (s *Source) WithInherited(o *mirror.Options) *Source {
	next := *s
	next.hosts.Hosts = mirror.ParseHosts(o.Hosts)
	next.options.PreserveHost, next.options.ContainerRegistry, next.options.Credentials = o.PreserveHost, o.ContainerRegistry, o.Credentials
	next.options.Website, next.options.Timeout = o.Website, cmp.Or(o.Timeout, s.options.Timeout)
	next.options.Contents, next.options.ParentLinks, next.options.ParentAuthenticates = o.Contents, o.ParentLinks, o.ParentAuthenticates
	next.options.Provenance = o.Provenance // so that Resume takes the tickets of the leaf's clients
	next.timeout.set(next.options.Timeout)
	next.useServers(*s.passes)
	return &next
}

// Can implements [registry.Source].
func (s *Source) Can() registry.Capabilities { return registry.Capabilities{Exact: true} }

// MaxBody returns the key `max_body`, which also bounds the bodies that come from other members.
func (s *Source) MaxBody() int64 { return int64(s.options.MaxBody) }

// Resolved returns the values of the key `headers`, with the secrets that they refer to.
func (s *Source) Resolved() []string { return s.options.Outbound().Resolved() }

// Naming returns the options by which requests get their names, for the cache. Nobody may change them.
func (s *Source) Naming() *mirror.Options { return &s.options }

// Grant answers a stranger's claim, for the cache.
func (s *Source) Grant(c mirror.Claim) mirror.Grant { return s.ledger.Grant(c) }

// Close closes idle connections. Running requests end with their contexts and bodies.
func (s *Source) Close() error {
	s.refusal.Accepted(time.Now()) // so that followCredential ends
	s.passes.list.CloseIdleConnections()
	s.hosts.transport.CloseIdleConnections()
	s.hosts.unnamed.direct.CloseIdleConnections()
	if s.auth != nil {
		s.auth.Close()
	}
	return nil
}

// Lookup implements [registry.Source]. It makes the request from the name, so that any
// node can repeat it, and adds only what the [mirror.Ticket] in ctx brings.
//
// Every status is a record, also 404. For a response that nobody may share, Lookup
// returns a [mirror.HitForPass], and for a failure of the origin an error with its status.
// In both cases the ticket gets the response. The record of a body that is large or slow refers
// to a download in the [bodies.Store] of ctx.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	f, err := s.newFetch(ctx, name)
	if err != nil {
		return nil, &registry.UpstreamError{Registry: s.options.Name, Harmless: true, NameOnly: true, Err: err}
	}
	if f.replaces = mirror.IsResponse(have); f.replaces {
		head := f.options.Head(have)
		if readable := head.Body.ID == "" || f.bodies != nil; head.Status != 0 && readable && head.Selected(f.ticket.Fields()) {
			f.held, f.heldHead = have, head
		}
	}
	if err := s.awaitsReset(f); err != nil {
		registry.Spare(ctx)
		return nil, err
	}
	resp, detach, err := s.ask(ctx, f)
	if err != nil && f.stranger && ctx.Err() == nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, f.strangersFailure(err)
	}
	if err != nil {
		return nil, s.broken(ctx, err, false)
	}
	defer detach()
	s.options.Rule(f.request.Target).DropSetCookies(resp.Header)
	f.ticket.Note(f.withoutNeedlessCookies(resp))
	if f.status = f.statusOf(resp); !f.options.IsVisitorsLimit(resp.StatusCode) && !f.stranger { // those quotas are not of all visitors
		s.noteQuota(f, resp)
	}
	revoked := f.request.Private && !isOfSecondHost(resp) && s.options.Revokes(f.request.Target, resp.StatusCode, resp.Header)
	rec, err := f.answer(ctx, resp)
	if rec != nil && mirror.Status(rec) != 0 {
		mirror.TagHost(rec, s.options.HostOfRequest(f.ticket.Fields()))
	}
	if rec != nil && f.request.Private {
		rec = mirror.WithCredential(rec, s.options.CredentialTag(f.ticket.Fields()), revoked)
	}
	if _, said := errors.AsType[*registry.UpstreamError](err); err == nil || said || errors.Is(err, registry.ErrNotModified) {
		return rec, err
	}
	return nil, s.broken(ctx, err, true)
}

func (s *Source) newFetch(ctx context.Context, name string) (f *fetch, err error) {
	ticket := s.options.TicketOf(ctx, name)
	f = &fetch{source: s, logins: s.Logins(), options: ticket.Naming(&s.options), name: name, ticket: ticket, bodies: bodies.In(ctx), began: time.Now()}
	f.content, f.directive, f.stranger = ticket.Fields().Content(), ticket.Fields().CacheDirective(), ticket.Fields().AreStrangers()
	switch f.request, err = s.options.ParseName(name); {
	case err != nil:
		return nil, err
	case mirror.NeedsTicket(name) && f.ticket == nil:
		return nil, errors.New("only a request with its headers can fetch this name")
	case f.request.Private && !mirror.IsLocal(name) && !s.options.Proves(ctx, name):
		return nil, errors.New("only a request with its credential can fetch this name")
	case f.stranger && (!s.options.HasStranger() || f.request.Private):
		return nil, errors.New("this node does not fetch as a stranger")
	case f.content != nil && !f.onlyReads():
		return nil, errors.New("no rule says that this request only reads")
	case s.options.Rule(f.request.Target).Pass && !(f.stranger && ticket.Fields().AreForGuide()):
		return nil, errors.New("a rule says that this request bypasses the cache")
	case f.directive != nil && f.directive.Key != "":
		if keyed := mirror.KeyedTarget(ticket.Target, f.directive.Key); !strings.HasPrefix("/"+name, keyed+"#") && !strings.HasPrefix("/"+name, mirror.Abbreviated(keyed)+"#") {
			return nil, errors.New("only a request for its path can fetch this key")
		}
		f.request.Target = ticket.Target
	case mirror.IsAbbreviated(name) && !strings.HasPrefix("/"+name, mirror.Abbreviated(ticket.Target)+"#"):
		return nil, errors.New("only a request with its whole URL can fetch this name")
	case mirror.IsAbbreviated(name):
		f.request.Target = ticket.Target
	}
	f.settings = s.settings[s.options.Rule(f.request.Target)].shaping
	return f, nil
}

// read makes a request that ends with ctx until detach is called. The cache ends ctx when its call
// returns, and the body lives on.
func (s *Source) read(ctx context.Context, r mirror.Passed) (resp *http.Response, detach func() bool, err error) {
	exchange := outbound.NewAbortable(s.withSender(ctx, &r, true))
	abort := exchange.Abort
	detach = context.AfterFunc(ctx, abort)
	through := s.reads
	if r.Reads {
		through = s.queries
	}
	if resp, err = outbound.Responded(s.roundTrip(exchange, abort, through, &r)); err != nil {
		detach()
	}
	return resp, detach, err
}

// broken returns the error of an exchange that ended early. If the origin had begun to
// answer, it is not down, and other names must not suffer.
func (s *Source) broken(ctx context.Context, err error, answered bool) error {
	answered = answered || errors.Is(err, mirror.ErrSecondHost) || errors.Is(err, errOfRequest)
	if ctx.Err() != nil {
		err = fmt.Errorf("no whole response in time: %w", ctx.Err())
	}
	return &registry.UpstreamError{Registry: s.options.Name, Timeout: errors.Is(err, context.DeadlineExceeded), NameOnly: answered, Err: err}
}
