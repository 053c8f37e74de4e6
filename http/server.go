package http

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/expr"
	"github.com/edgecache/edgecache/http/internal/readers"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/registry"
)

// A Server has the data port and the admin port.
type Server struct {
	deps    Deps // without the Answerer, which only reader has
	reader  reader
	data    *port
	admin   *port
	exprs   expr.Cache
	timeout time.Duration // the time limit for all fetches of one request together
	public  string        // Options.PublicURL, without a slash at the end

	live      atomic.Pointer[live]
	calls     sync.Pool
	shards    []shard
	turn      atomic.Uint32
	counters  counters
	turns     *turns        // for work that takes long, see turns
	searching chan struct{} // holds a value while the entries are searched
	lookups   *queue        // blocking requests that were woken by a change
	watches   *queue        // watches that were woken by a change: they do not wait for further ones
	builders  builders
	buffers   *sync.Pool    // of event writers
	stalls    *stall.Budget // of the clients of all ports, also those of other servers
	present   presence
	tick      time.Duration // between two rounds of housekeep; tests shorten it
	askEvery  atomic.Int64  // ns between two looks at unsteady verdicts, which tests set; 0: retryEvery
	crowds    crowds        // of clients that wait for an answer
	audiences audiences     // of clients that watch
	fanOuts   lowprio.Loops // that send one answer or event to many clients
	past      history
	cursors   entryCursors
	refusals  refusals
	grants    grants
	local     localToken
	views     *face.Views

	toolFinder, skillFinder *finder

	warnedOfUnknown atomic.Int64 // when [Server.warnOfUnknownClient] last did, in Unix seconds

	readers   readers.Table
	toolIndex registry.Owner // keeps a toolsearch.Index with each record of kind tools
	profiling sync.Mutex     // held while a profile is taken, so that there is one at a time
	clock     atomic.Int64   // the time in Unix ns, updated each second, for write deadlines
	draining  atomic.Bool
	drained   <-chan struct{} // closed when Close begins: requests that wait, and watches, end then
	serving   context.Context // ends at the same time
	quit      context.CancelFunc

	streamWorkers *workers.Pool // answer the streams of HTTP/2 if their socket has no workers

	unconfirmed atomic.Bool // not all nodes have confirmed the last write or purge

	base context.Context // for everything that requests start; ends with Close
	stop context.CancelFunc
	wg   sync.WaitGroup // the connections, the goroutines of both ports, housekeep and keepHistory

	mu      sync.Mutex // protects the fields below
	options Options
	admins  AdminOptions
	conns   map[*conn]struct{}
	opened  bool
	closed  bool

	lastRead time.Time // until when connections may still bring a request; set by Close before it ends any
}

// New returns a server. It does nothing until [Server.Open] is called.
func New(o Options, a AdminOptions, d Deps) (*Server, error) {
	d = d.withDefaults()
	if err := errors.Join(d.validate(), prefixed("http", o.Validate()), prefixed("admin", a.Validate())); err != nil {
		return nil, err
	}
	read := newReader(d.Answerer, d.Control)
	d.Answerer = nil
	s := &Server{
		deps: d, reader: read, options: o, admins: a, timeout: o.Timeout, public: strings.TrimRight(o.PublicURL, "/"),
		shards: make([]shard, max(4, runtime.GOMAXPROCS(0))),
		conns:  map[*conn]struct{}{}, tick: time.Second,
		turns: newTurns(), buffers: newBuffers(), searching: make(chan struct{}, 1), cursors: newEntryCursors(),
	}
	s.crowds.byQuestion, s.audiences.byQuestion = map[question]*crowd{}, map[question]*audience{}
	s.stalls = newStallBudget(d.Control)
	s.views = face.NewViews(d.Control)
	s.toolFinder = newFinder(registry.KindTools, toolsearch.ReadTools, d.Control)
	s.skillFinder = newFinder(registry.KindAgent, toolsearch.ReadSkills, d.Control)
	s.grants.byTerms, s.refusals.byWho = map[terms]*grant{}, map[string]*refused{}
	s.lookups, s.watches = &queue{turns: s.turns, wg: &s.wg}, &queue{turns: s.turns, wg: &s.wg}
	s.calls.New = func() any {
		// The pool drops idle calls, so those of a quiet node would never count from 0 to a sample.
		return &call{shard: &s.shards[int(s.turn.Add(1))%len(s.shards)], tick: rand.Uint32()}
	}
	s.base, s.stop = context.WithCancel(context.Background())
	s.serving, s.quit = context.WithCancel(context.Background())
	s.drained = s.serving.Done()
	s.streamWorkers = workers.New(&s.wg, s.drained)
	s.live.Store(newLive(o, newPatterns(o, a, patterns{})))
	s.data = newPort(s, "data", append(slices.Clone(nativeRoutes), faceRoutes(d.Faces, &o)...), o.Limits.RequestsPerSecond)
	s.admin = newPort(s, "admin", append(slices.Clone(nativeRoutes), adminRoutes...), o.Limits.RequestsPerSecond)
	if err := s.configure(o, a); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// prefixed adds the name of a section to each mistake that its Validate has
// found.
func prefixed(section string, err error) error {
	if err == nil {
		return nil
	}
	var all []error
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range joined.Unwrap() {
			all = append(all, fmt.Errorf("%s.%w", section, e))
		}
	}
	return errors.Join(all...)
}

// configure applies the options that a reload may change to both ports.
func (s *Server) configure(o Options, a AdminOptions) error {
	if (o.Issued != nil || a.Issued != nil) && s.deps.Verify == nil {
		return errors.New("tokens of an issuer need Deps.Verify")
	}
	err := s.setTokens(o, a)
	s.data.setDataGates(o)
	s.admin.setAdminGate(a)
	return err
}

func (s *Server) setTokens(o Options, a AdminOptions) error {
	err := s.data.setTokens("http", o.Tokens, o.Issued, o.WithoutTokens)
	tokens, without := s.adminTokens(o, a)
	return errors.Join(err, s.admin.setTokens("admin", tokens, a.Issued, without))
}

// setTokens replaces the tokens of a port. section is its part of the configuration.
func (p *port) setTokens(section string, tokens []Token, claims *Claims, without string) error {
	deps := &p.server.deps
	if len(tokens) > 0 { // all of them may be revoked
		without = PortClosed
	}
	err := p.tokens.Replace(p.server.inForce(tokens), claims, auth.Issuer{Verify: p.server.verify, Reverify: deps.Reverify}, without)
	switch {
	case !p.tokens.Current().Closed():
	case without == "":
		deps.Logger.Warn(section + ".tokens: " + auth.PortClosed + "; a start without this node's data directory opens it unless you set `without_tokens: closed`")
	default:
		deps.Logger.Warn(section + ".tokens: " + auth.PortClosed)
	}
	return err
}

// Open listens on both ports, and serves until [Server.Close]. If a port is
// taken, or a certificate cannot be used, it returns an error and listens on
// neither.
func (s *Server) Open() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.opened {
		return errors.New("server is open already")
	}
	s.clock.Store(time.Now().UnixNano())
	if err := s.data.listen(s.options.Listen, s.options.StandardSockets, s.options.TLS, s.options.Limits); err != nil {
		return fmt.Errorf("http.listen: %w", err)
	}
	if err := s.admin.listen(s.admins.Listen, true, s.admins.TLS, s.options.Limits); err != nil {
		return errors.Join(fmt.Errorf("admin.listen: %w", err), s.data.close())
	}
	s.opened = true
	s.saveLocalToken()
	s.wg.Go(s.housekeep)
	s.wg.Go(s.keepHistory)
	s.wg.Go(s.data.accept)
	s.wg.Go(s.admin.accept)
	return nil
}

// housekeep regularly updates the clock, checks which tokens have expired and which
// clients are gone, and forgets unused addresses and views.
func (s *Server) housekeep() {
	tick := time.NewTicker(s.tick)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-s.base.Done():
			return
		case now := <-tick.C:
			s.clock.Store(now.UnixNano())
			s.endExpired()
			s.present.look()
			if n%10 == 0 {
				s.data.clients.Sweep(now)
				s.admin.clients.Sweep(now)
				s.views.Sweep(now)
				s.toolFinder.sweep(now)
				s.skillFinder.sweep(now)
			}
		}
	}
}

// Addr returns the address of the data port, or "" before Open.
func (s *Server) Addr() string { return s.data.addr() }

// AdminAddr returns the address of the admin port, or "" before Open.
func (s *Server) AdminAddr() string { return s.admin.addr() }

// SetLive applies a new configuration after a reload. It changes tokens, cors,
// zones, trusted_proxies, limits, http2 and max_age of `http`, and tokens and hosts of
// `admin`. It also reads the certificates again. If it returns an error,
// nothing has changed. New limits for sizes and times only apply to new
// connections. Open requests end if their token no longer allows the same. A port
// that has had tokens stays closed without any, unless WithoutTokens says otherwise.
func (s *Server) SetLive(o Options, a AdminOptions) error {
	if err := errors.Join(prefixed("http", o.Validate()), prefixed("admin", a.Validate())); err != nil {
		return err
	}
	defer s.judgeGrants() // without the lock, which new connections need
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := errors.Join(s.data.reloadCertificate(), s.admin.reloadCertificate()); err != nil {
		return err
	}
	if err := s.configure(o, a); err != nil {
		return err
	}
	s.saveLocalToken()
	old := s.options.Limits
	s.options.Tokens, s.options.Issued, s.options.CORS, s.options.Zones = o.Tokens, o.Issued, o.CORS, o.Zones
	s.options.Limits, s.options.MaxAge, s.options.TrustedProxies, s.options.HTTP2 = o.Limits, o.MaxAge, o.TrustedProxies, o.HTTP2
	s.admins.Tokens, s.admins.Issued, s.admins.Hosts = a.Tokens, a.Issued, a.Hosts
	s.options.WithoutTokens, s.admins.WithoutTokens = o.WithoutTokens, a.WithoutTokens
	was := s.live.Load()
	s.live.Store(newLive(s.options, newPatterns(s.options, s.admins, was.patterns)))
	if !slices.Equal(was.zones, s.live.Load().zones) {
		s.reader.renewFilters(true)
	}
	if old != o.Limits {
		for _, p := range []*port{s.data, s.admin} {
			p.clients.SetRate(o.Limits.RequestsPerSecond)
			p.setLimits(o.Limits)
		}
	}
	return nil
}

// Drain is [Server.Linger] and then [Server.Close].
func (s *Server) Drain(ctx context.Context) error {
	s.Linger(ctx)
	return s.Close()
}

// Linger makes the node report that it is not ready, and waits for Options.Drain or
// until ctx ends. The node still answers requests.
func (s *Server) Linger(ctx context.Context) {
	s.mu.Lock()
	wait := s.options.Drain
	first := !s.draining.Swap(true)
	s.mu.Unlock()
	if first {
		s.deps.Logger.Info("draining", "for", wait)
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
}

// Close stops listening, and ends watches and requests that wait for a change.
// Other requests have up to a second to finish. Close returns when everything
// has ended.
func (s *Server) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		s.wg.Wait()
		return nil
	}
	s.closed = true
	s.lastRead = time.Now().Add(lastReads)
	s.draining.Store(true)
	s.quit()
	err := errors.Join(s.data.close(), s.admin.close())
	if s.local.remove != nil {
		s.local.remove()
	}
	for c := range s.conns {
		c.expire()
	}
	s.mu.Unlock()

	grace := time.AfterFunc(time.Second, func() {
		s.stop() // this also ends the fetches for which requests wait
		s.mu.Lock()
		defer s.mu.Unlock()
		for c := range s.conns {
			c.abort()
		}
	})
	defer grace.Stop()
	s.closing()
	s.stop()
	s.wg.Wait()
	return err
}

// closing waits until all connections are closed.
func (s *Server) closing() {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for s.connections() > 0 {
		<-tick.C
	}
}

// connections returns how many connections are open on both ports.
func (s *Server) connections() int64 { return s.data.conns.Load() + s.admin.conns.Load() }

// remember counts a connection. If the server is closing, a connection that was
// accepted just before may still send its request.
func (s *Server) remember(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
	c.port.conns.Add(1)
	s.wg.Add(1)
	if s.closed {
		c.expire()
	}
}

func (s *Server) forget(c *conn) {
	c.port.clients.Disconnect(c.client)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.conns[c]; ok {
		delete(s.conns, c)
		c.port.conns.Add(-1)
		s.wg.Done()
	}
}
