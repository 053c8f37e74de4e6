package http

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/clientlimit"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/http/internal/readers"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const viaMirror = "mirror"

// A mirrorControl implements [access.Mirror].
type mirrorControl struct {
	*accessControl
	registry string
	names    bareNames
	pages    *browserGate // for requests of web pages, also where others need no gate
}

// Mirror returns the way in for the clients of a registry that is a mirror, and listens
// on this address.
func (s *Server) Mirror(registry, listen string) access.Mirror {
	s.deps.Traffic.Add(registry)
	d := s.AccessControl(viaMirror, listen, false).(*accessControl)
	pages := cmp.Or(d.gate, s.newDataGate(Options{Listen: "127.0.0.1:0"}))
	return &mirrorControl{accessControl: d, pages: pages, registry: registry, names: bareNames{hasher: seeded.NewHasher()}}
}

func (d *mirrorControl) Connect(raw net.Conn, secure bool, head access.Head) access.Guest {
	owner := d.connect(raw)
	if owner == nil {
		return nil
	}
	limitUnsent(raw)
	return &mirrorGuest{Head: head, control: d, raw: raw, secure: secure, peer: addrOf(raw.RemoteAddr()), owner: owner}
}

func (d *mirrorControl) Stranger(address netip.Addr) access.Guest {
	return &mirrorGuest{control: d, peer: address, sender: address, client: address, token: auth.Anyone}
}

// A mirrorGuest implements [access.Guest].
type mirrorGuest struct {
	access.Head
	control *mirrorControl
	raw     net.Conn // nil: it is a fork
	secure  bool
	peer    netip.Addr
	owner   *clientlimit.Client

	// The other fields are those of the present request.
	sender     netip.Addr
	isFirstHop bool       // see [access.Guest.Sender]
	client     netip.Addr // whom filters and the origin judge
	credential []byte
	scope      string
	port       *port           // whose tokens count
	access     *auth.Snapshot  // the tokens by which it was judged
	token      *auth.Principal // nil: it needs one, and has none that is valid
	told       *audit.Entry
}

// A judgedName is what the filters need for one request. A connection keeps none, because it is large.
type judgedName struct {
	query   registry.Query
	verdict registry.Result
}

var judgedNames = sync.Pool{New: func() any { return new(judgedName) }}

func (g *mirrorGuest) Close() { g.control.disconnect(g.owner) }

func (g *mirrorGuest) Move(to access.Mirror) bool {
	next := to.(*mirrorControl)
	if !next.addConn() {
		return false
	}
	g.control.conns.Add(-1)
	g.control = next
	return true
}

func (g *mirrorGuest) Fork(to access.Mirror, head access.Head, spare access.Guest) access.Guest {
	fork, ok := spare.(*mirrorGuest)
	if !ok {
		fork = new(mirrorGuest)
	}
	*fork = mirrorGuest{Head: head, control: to.(*mirrorControl), peer: g.peer, sender: g.sender, isFirstHop: g.isFirstHop, client: g.client, token: g.token}
	return fork
}

func (g *mirrorGuest) ClientIP() netip.Addr { return g.client }

func (g *mirrorGuest) SetClientIP(address netip.Addr) { g.client = address }

func (g *mirrorGuest) Sender() (netip.Addr, bool) { return g.sender, g.isFirstHop }

func (g *mirrorGuest) FromTrustedProxy() bool {
	return g.control.server.live.Load().trusts(g.peer)
}

func (g *mirrorGuest) ClientZone() string {
	if zone, _ := g.Header("Edgecache-Zone"); zone != "" {
		return zone
	}
	return g.NetworkZone()
}

func (g *mirrorGuest) NetworkZone() string { return g.control.server.ZoneOf(g.sender) }

func (g *mirrorGuest) ClientToken() string {
	if g.token == nil || g.token == auth.Anyone {
		return ""
	}
	return g.token.Name
}

func (g *mirrorGuest) Enter(token, scope string, host access.HostMatch, anyPage bool) (own bool, err error) {
	s := g.control.server
	g.port, g.scope, g.access, g.token, g.told = s.data, scope, s.data.tokens.Current(), nil, nil
	if err := g.arrive(); err != nil {
		return false, err
	}
	if scope != "" {
		return true, cmp.Or(g.authorize(token), g.checkSender(host, false))
	}
	if g.token = auth.Anyone; token != "" {
		own = g.access.Has(asBytes(token)) || s.admin.tokens.Current().Has(asBytes(token))
	}
	return own, g.checkSender(host, anyPage && host != access.HostShared)
}

// arrive finds the client of a request, and counts that against its rate.
func (g *mirrorGuest) arrive() error {
	if g.raw == nil {
		return nil
	}
	s := g.control.server
	now, owner := s.live.Load(), g.owner
	g.sender, g.isFirstHop = g.peer, false
	if now.trusts(g.peer) {
		g.sender, g.isFirstHop = now.behind(g.peer, g.PeekAll(fasthttp.HeaderXForwardedFor))
	}
	g.client = g.sender
	if most := now.limits.RequestsPerSecond; most > 0 {
		if g.sender != g.peer {
			owner = s.data.clients.Get(g.sender)
		}
		if !owner.Allow() {
			return problem.RateLimited.Because("more than %d requests a second from your address", most)
		}
	}
	return nil
}

// authorize checks a token for the request's scope. For a purge, the tokens of the admin port count too.
func (g *mirrorGuest) authorize(token string) error {
	err := g.check(token)
	admin := g.control.server.admin
	if err == nil || g.scope != auth.ScopeInvalidate || !admin.tokens.Guarded() {
		return err
	}
	known := g.token
	g.port, g.access = admin, admin.tokens.Current()
	adminErr := g.check(token)
	if g.token == nil && known != nil { // the refusal of the port that knows the token says more
		g.token = known
		return err
	}
	return adminErr
}

// check checks a token against those of g.access.
func (g *mirrorGuest) check(token string) error {
	if !g.access.Guarded() {
		return problem.Unauthenticated.Because("a token with the scope %s is needed, and this node has no http.tokens", g.scope)
	}
	g.credential = append(append(g.credential[:0], "Bearer "...), token...)
	found, err := g.access.Check(g.credential)
	if g.token, err = auth.Admit(found, err, g.scope); err != nil {
		return err
	}
	if g.scope == auth.ScopeRead {
		return nil
	}
	return g.token.CheckWrite(g.control.registry)
}

// checkSender refuses the web pages that are neither the mirror's own nor allowed by http.cors. After
// DNS rebinding a foreign page looks like an own one, so its Host must be known. As on the data port, a
// token or a certificate shows that no page has made up Host, unless http.hosts is set. With anyPage, a
// page counts as any other client.
func (g *mirrorGuest) checkSender(match access.HostMatch, anyPage bool) error {
	if g.raw == nil {
		return nil
	}
	origin, _ := g.Header(fasthttp.HeaderOrigin)
	host, _ := g.Header(fasthttp.HeaderHost)
	gate := g.control.gate
	if site, _ := g.Header("Sec-Fetch-Site"); !anyPage && headers.FromPage(origin, site) && !g.pageMay(origin, site) {
		if match == access.HostShared || !isSameOrigin(origin, site, host, g.secure) {
			return problem.Forbidden.Because("a web page sent this request: if it may, add its origin to http.cors, where * allows only reads")
		}
		gate = g.control.pages
	}
	if gate == nil || match == access.HostConfigured {
		return nil
	}
	if proven := len(gate.hosts) == 0 && (g.secure || g.token != auth.Anyone); proven || gate.knows(host) {
		return nil
	}
	return problem.Forbidden.Because(unknownHost+", or to the mirror's server_names", host)
}

// isSameOrigin reports whether a browser says that a page asks its own host. Browsers send
// Sec-Fetch-Site only with TLS and on the loopback, and a referrer policy may make Origin null.
func isSameOrigin(origin, site, host string, secure bool) bool {
	if site != "" {
		return site == "same-origin" && (origin == "" || origin == "null" || sameHost(origin, host))
	}
	return sameHost(origin, host) && (!secure || strings.HasPrefix(origin, "https://"))
}

// pageMay reports whether http.cors allows a page's request. The origin's own headers then tell
// the browser whether the page may read the response.
func (g *mirrorGuest) pageMay(origin, site string) bool {
	now := g.control.server.live.Load()
	method, _ := g.Header("Edgecache-Method")
	_, upgrades := g.Header(fasthttp.HeaderUpgrade) // a WebSocket can write
	reads := !upgrades && slices.Contains([]string{fasthttp.MethodGet, fasthttp.MethodHead, fasthttp.MethodOptions}, method)
	if now.corsAny && reads {
		return true
	}
	if origin == "" && site == "same-origin" { // the page came from this port, perhaps through a proxy with TLS
		host, _ := g.Header(fasthttp.HeaderHost)
		return now.namesOrigin("http://"+host) || now.namesOrigin("https://"+host)
	}
	return strings.Contains(origin, "://") && now.namesOrigin(origin)
}

func (g *mirrorGuest) ListsHost(host string) bool {
	gate := g.control.gate
	if gate == nil || len(gate.hosts) == 0 {
		return false
	}
	host = strings.ToLower(host)
	return gate.hosts[host] || gate.hosts[hostName(host)]
}

func (g *mirrorGuest) Reaches(token, mirror string) bool {
	tokens := g.control.server.data.tokens.Current()
	if !tokens.Guarded() {
		return false
	}
	found, err := tokens.Check([]byte("Bearer " + token))
	reader, err := auth.Admit(found, err, auth.ScopeRead)
	return err == nil && reader.Reads.ReachIn(registry.KindResponse, mirror)
}

func (g *mirrorGuest) Judge(name string) error {
	s, in := g.control.server, g.control.registry
	if !g.token.Reads.AllowIn(registry.KindResponse, in, name) {
		return problem.Forbidden.Because("the rules of token %s do not allow %s/%.200s", g.token.Name, in, name)
	}
	s.readers.Note(readers.Client{Address: g.sender, Token: g.ClientToken(), Way: viaMirror}, registry.Key{Registry: in, Name: name})
	if registry.Deniers(s.reader.filters(), registry.Key{Registry: in, Name: name}) == nil {
		return nil
	}
	judge := registry.Answerer{Engine: &g.control.names, Filters: s.reader.answerer.Filters, Found: s.reader.answerer.Found}
	j := judgedNames.Get().(*judgedName)
	j.query = registry.Query{Registry: in, Name: name}
	err := judge.Answer(s.base, &j.query, g, &j.verdict)
	j.query = registry.Query{} // its name lies in the connection's buffer
	judgedNames.Put(j)
	return err
}

// bareNames answers each lookup with a record that has only the name. It keeps recent ones,
// because the verdicts of filters are kept with their record.
type bareNames struct {
	registry.Engine // nil: filters only need Lookup
	hasher          seeded.Hasher
	recent          [4096]atomic.Pointer[registry.Record]
}

func (b *bareNames) Lookup(_ context.Context, q *registry.Query) (registry.Answer, error) {
	place := &b.recent[b.hasher.String(q.Name)%uint64(len(b.recent))]
	rec := place.Load()
	if rec == nil || rec.Key.Name != q.Name {
		rec = &registry.Record{Key: registry.Key{Registry: q.Registry, Name: strings.Clone(q.Name)}, Kind: registry.KindResponse}
		if rec.Seal(1); len(q.Name) <= registry.MaxName {
			place.Store(rec)
		}
	}
	return registry.Answer{Record: rec, Kind: rec.Kind}, nil
}

func (g *mirrorGuest) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	q.Registry, q.Kind, q.Attrs = g.control.registry, registry.KindResponse, g
	return g.control.server.reader.answerer.Engine.Lookup(ctx, q)
}

func (g *mirrorGuest) Hold(end func()) (release func(), err error) {
	s := g.control.server
	if s.data.enterWait() != nil {
		return nil, problem.RateLimited.Because("as many requests wait as http.limits.waiters allows")
	}
	unwatch := func() {}
	if g.raw != nil {
		unwatch = s.present.watch(g.raw, end)
	}
	leave := func() {
		unwatch()
		s.data.leaveWait()
	}
	if g.scope == "" {
		return leave, nil
	}
	held := g.port.hold(string(g.credential), g.scope, g.token, g.access)
	stop := context.AfterFunc(held.ctx, end)
	return func() {
		stop()
		held.release()
		leave()
	}, nil
}

func (g *mirrorGuest) Invalidate(mode registry.Mode, selectors []registry.Selector) error {
	by := g.sender.String()
	if name := g.ClientToken(); name != "" {
		by = "token " + name + " from " + by
	}
	if !g.purges() {
		by = "a write by " + by // what that has changed is the origin's doing, and so not bound by the token's rules
	} else if _, err := g.control.server.confine(g.token, selectors); err != nil { // it narrows no selector of a mirror
		return err
	}
	g.told = &audit.Entry{Began: time.Now()}
	if len(selectors) == 0 { // a write that concerns no entry still belongs in the audit log
		return nil
	}
	return g.control.server.invalidateAll(mode, selectors, by, g.told)
}

// purges is also true of a purge that needs no token, and so has no scope.
func (g *mirrorGuest) purges() bool {
	if g.raw == nil { // a fork may have no head
		return false
	}
	method, _ := g.Header("Edgecache-Method")
	return mirror.IsPurge(method)
}

func (g *mirrorGuest) Audit(what, request string, status int) {
	s := g.control.server
	if s.deps.Audit == nil {
		return
	}
	e := cmp.Or(g.told, &audit.Entry{})
	if g.token != nil {
		e.Who = g.token.Name
	}
	if g.told == nil { // it has changed nothing
		var ok bool
		if e.Detail, ok = s.refusals.allow(e.Who); !ok {
			return
		}
	}
	for i := range e.Selectors {
		of := &e.Selectors[i]
		if path, _, asks := strings.Cut(of.Prefix, "?"); asks { // the log has no parameters
			of.Prefix = path + "?…"
		}
		of.Tag, of.Prefix = harmless(of.Tag), harmless(of.Prefix)
	}
	agent, _ := g.Header(fasthttp.HeaderUserAgent)
	e.What, e.From, e.Via, e.Name = what, g.sender.String(), viaMirror, g.control.registry
	e.Request, e.Agent, e.Status = harmless(request), harmless(strings.Clone(agent)), status
	s.deps.Audit(*e)
}
