package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/acme"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// mirrors are the ports of the registries of type http or, on a leaf, of the list `mirrors`.
type mirrors struct {
	ports atomic.Pointer[[]*mirrorPort] // in the order of the configuration; changes under mu

	standardSockets bool
	config          atomic.Pointer[config.Config] // that has taken effect last
	lineages        lineages
	deploys         deploys
	results         *server.Results // of all handlers
	keeper          *acme.Keeper    // has the certificates of domains

	mu     sync.Mutex     // lets one change of the ports run at a time, and protects the fields below
	setups []server.Setup // of ports; on a leaf, without what it inherits
	plain  redirects
	key    []byte // nil: no mirror has needed it yet
	closed bool
}

// A mirrorPort is the server of one mirror. A mirror with another name or address
// gets a new one.
type mirrorPort struct {
	name, listen string
	control      access.Mirror
	port         *server.Port // mirrors with the same listen have the same; nil: it is a backend
	server       *server.Server
	tls          atomic.Pointer[tls.Config] // that of listen_tls; nil: none
}

// mirrorSetups returns what the port of each mirror needs, apart from its key and
// its certificate.
func (n *Node) mirrorSetups(cfg *config.Config, opened sources) (setups []server.Setup) {
	plan := n.planned
	handlers := func() []web.Named { return n.handlers(plan) }
	for _, o := range cfg.MirrorPorts {
		s := server.Setup{Options: o, Leaf: cfg.IsLeaf(), LogsAccess: cfg.Log.Access, Uncached: n.patterns.try, Handlers: handlers, Mirror: n.mirrors.server,
			Backend: o.IsBackend(), Prefixes: n.prefixesOf}
		if origin, ok := opened[o.Name].Adapter.(*upstream.Source); ok {
			s.Upstream, s.Shared = origin, n.shared(opened, o.Name)
			if origin.Naming().Service != nil {
				origin.Track(n.trackerOf(o.Name))
			}
		} else {
			s.Upstream = nowhere(fmt.Sprintf("this request must go to the origin, and this leaf has no way there; set mirrors.%s.address", o.Name))
		}
		setups = append(setups, s)
	}
	return setups
}

// prefixesOf is [server.Setup.Prefixes].
func (n *Node) prefixesOf(name string) []string {
	if h := n.inherited.Load(); h != nil {
		for _, keys := range h.Keys {
			if keys.Registry == name {
				return keys.Prefixes
			}
		}
	}
	return nil
}

// serveMirrors makes the node listen for these mirrors, and for no others. It calls
// apply once it has all new ports, and changes nothing if either fails. A mirror
// with the same name and address as before keeps its connections.
func (n *Node) serveMirrors(setups []server.Setup, apply func() error) error {
	m := &n.mirrors
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return errors.New("the node is stopping")
	}
	old := m.list()
	var next []*mirrorPort
	for i := range setups {
		p, err := n.prepareMirror(&setups[i], slices.Concat(old, next))
		if err != nil {
			closeMirrors(next, old)
			return err
		}
		next = append(next, p)
	}
	plain, err := n.prepareRedirects(setups, slices.Concat(old, next))
	if err == nil {
		err = apply()
	}
	if err != nil {
		plain.closeExcept(m.plain)
		closeMirrors(next, old)
		return err
	}
	n.serveDomains(setups, next, plain)
	m.plain.closeExcept(plain)
	m.plain = plain
	for i, p := range next {
		p.tls.Store(nil)
		if !setups[i].Options.OrdersCertificates() {
			p.tls.Store(setups[i].TLS)
		}
		p.server.Move(n.completed(setups[i])) // also a new one, because apply may have changed the handlers that it needs
	}
	m.ports.Store(&next)
	m.replaceSetups(setups)
	for port, servers := range byPort(next) {
		if port != nil {
			port.Serve(servers...)
		}
	}
	closeMirrors(old, next)
	for i, p := range next {
		if !slices.Contains(old, p) {
			n.log.Info("mirror", "registry", p.name, "url", p.url(), "origin", setups[i].Options.Origin())
		}
	}
	return nil
}

// replaceSetups also closes the idle connections of the origins that are gone. On a leaf, no cache does that.
func (m *mirrors) replaceSetups(by []server.Setup) {
	for _, s := range m.setups {
		kept := slices.ContainsFunc(by, func(next server.Setup) bool { return next.Upstream == s.Upstream })
		if source, ok := s.Upstream.(*upstream.Source); ok && !kept {
			_ = source.Close() // it does not fail
		}
	}
	m.setups = by
}

// prepareMirror completes a setup, and returns its port, which may be an old one. old also has
// those that were just prepared.
func (n *Node) prepareMirror(s *server.Setup, old []*mirrorPort) (_ *mirrorPort, err error) {
	o, at := s.Options, n.keyOfMirror(s.Options)
	if o.ErrorHTML, err = o.ReadErrorPage(); err != nil {
		return nil, fmt.Errorf("%s.%w", at, err)
	}
	if o.Credentials == mirror.CredentialsSeparate {
		if n.mirrors.key == nil {
			n.mirrors.key = mirrorKey(n.options.DataDir, n.log)
		}
		s.Key = n.mirrors.key
	}
	s.Pending, s.Bodies, s.Results, s.Cache = n.pendingWrites(), n.cache.Bodies(), n.mirrors.results, n.cache
	p := &mirrorPort{name: o.Name, listen: o.Listen, control: n.server.Mirror(o.Name, o.Listen)}
	for _, was := range old {
		if was.listen == p.listen && was.name == p.name {
			p = was
			break
		}
		if was.listen == p.listen && config.Collide(was.listen, p.listen) {
			p.port = was.port
		}
	}
	if o.OrdersCertificates() {
		s.TLS = n.orderedTLS(o)
	} else if o.HasTLS() {
		if s.TLS, err = p.control.TLS(o.ListenTLS, "http/1.1"); err != nil {
			return nil, fmt.Errorf("%s.listen_tls: %w", at, err)
		}
	}
	if p.port == nil && !s.Backend {
		l, err := n.listenForMirror(o, "listen", o.Listen, old)
		if err != nil {
			return nil, err
		}
		p.port = server.NewPort(l, n.server.Mirror("", o.Listen), n.log)
	}
	if p.server == nil {
		p.server = server.New(o.Name, p.control, n.completed(*s), n.log)
	}
	return p, nil
}

func (n *Node) pendingWrites() mirror.PendingWrites {
	if n.options.DataDir == "" {
		return mirror.PendingWrites{}
	}
	return mirror.PendingWrites{Dir: filepath.Join(n.options.DataDir, "mirror.writes"), Log: n.log}
}

// recoverWrites invalidates for the writes during which the node was killed. Nobody knows
// whether they have happened, so the copies stay for an outage.
func (n *Node) recoverWrites() {
	n.pendingWrites().Recover(func(changed []registry.Selector) error {
		return n.cache.Invalidate(context.Background(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: changed, By: "a write before the restart"})
	})
}

func (n *Node) keyOfMirror(o *mirror.Options) string {
	if n.importer != nil {
		return "mirrors." + o.Name
	}
	return "registries." + o.Name
}

// listenForMirror opens the address in one of a mirror's keys.
func (n *Node) listenForMirror(o *mirror.Options, key, address string, old []*mirrorPort) (net.Listener, error) {
	key = n.keyOfMirror(o) + "." + key
	taken := slices.Collect(maps.Keys(n.mirrors.plain))
	for _, p := range old {
		taken = append(taken, p.listen)
	}
	if i := slices.IndexFunc(taken, func(other string) bool { return config.Collide(other, address) }); i >= 0 {
		return nil, fmt.Errorf("%s: %s overlaps with %s, where the node listens; this needs a restart", key, address, taken[i])
	}
	l, err := socket.Listen(address, n.mirrors.standardSockets || address == o.ListenRedirect)
	if err == nil {
		return l, nil
	}
	err = explainListen(fmt.Errorf("%s: %w", key, err))
	if len(o.Domains) > 0 {
		return nil, fmt.Errorf("%w; browsers and the authority dial the ports 443 and 80, so these must be forwarded to any other", err)
	}
	return nil, err
}

// addr returns "" for a backend, and so does url.
func (p *mirrorPort) addr() string {
	if p.port == nil {
		return ""
	}
	return p.port.Addr()
}

func (p *mirrorPort) url() string {
	switch {
	case p.port == nil:
		return ""
	case p.server.Naming().HasTLS():
		return "https://" + p.addr()
	}
	return "http://" + p.addr()
}

// byPort has the backends under nil.
func byPort(mirrors []*mirrorPort) map[*server.Port][]*server.Server {
	servers := map[*server.Port][]*server.Server{}
	for _, p := range mirrors {
		servers[p.port] = append(servers[p.port], p.server)
	}
	return servers
}

// closeMirrors closes the mirrors that are not kept, and the ports that no kept one has, all at once.
func closeMirrors(mirrors, kept []*mirrorPort) {
	var closing sync.WaitGroup
	staying := byPort(kept)
	for port, servers := range byPort(mirrors) {
		if port != nil && staying[port] == nil {
			closing.Go(port.Close)
			continue
		}
		for _, s := range servers {
			if !slices.Contains(staying[port], s) {
				closing.Go(s.Close)
			}
		}
	}
	closing.Wait()
}

func (m *mirrors) list() []*mirrorPort {
	if ports := m.ports.Load(); ports != nil {
		return *ports
	}
	return nil
}

// server returns nil if there is no mirror with this name.
func (m *mirrors) server(name string) *server.Server {
	for _, p := range m.list() {
		if p.name == name {
			return p.server
		}
	}
	return nil
}

// refusal is [cache.Options.Refusal].
func (m *mirrors) refusal(name string) error {
	if s := m.server(name); s != nil {
		return s.Refusal()
	}
	return nil
}

// resume is [cache.Options.Resume].
func (m *mirrors) resume(ctx context.Context, rec *registry.Record, offset int64) (io.ReadCloser, error) {
	s := m.server(rec.Key.Registry)
	if s == nil {
		return nil, fmt.Errorf("this node does not serve the mirror %s", rec.Key.Registry)
	}
	return s.Resume(ctx, rec, offset)
}

// respell is [cache.Options.Respell]. A purge names a URL as clients write it, and a rule may
// drop or sort its parameters.
func (m *mirrors) respell(selectors []registry.Selector) (more []registry.Selector) {
	ports := m.list()
	for _, s := range selectors {
		before := len(more)
		for _, p := range ports {
			if stored, differs := p.server.Respelled(s); differs && !slices.Contains(more[before:], stored) {
				more = append(more, stored)
			}
		}
	}
	return more
}

// drain asks the clients to close their connections, and goes on answering.
func (m *mirrors) drain() {
	for _, p := range m.list() {
		if p.port != nil {
			p.port.Drain()
		}
	}
}

// finishTimeout is how long requests may go on after the drain. Supervisors usually kill a
// process 30 s after SIGTERM, and the node must leave its cluster before.
const finishTimeout = 15 * time.Second

// finish refuses new connections, and lets the requests under way end.
func (m *mirrors) finish() {
	ctx, cancel := context.WithTimeout(context.Background(), finishTimeout)
	defer cancel()
	var finishing sync.WaitGroup
	for port := range byPort(m.list()) {
		if port != nil {
			finishing.Go(func() { port.Finish(ctx) })
		}
	}
	finishing.Wait()
}

// close must come before that of the data port and the cache, because a write that
// is under way invalidates at its end.
func (m *mirrors) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.closed = true
		m.plain.closeExcept(nil)
		closeMirrors(m.list(), nil)
		m.replaceSetups(nil)
	}
}

func (m *mirrors) status(requests *traffic.Ledger) (list []registry.MirrorStatus) {
	for _, p := range m.list() {
		s := p.server.Stats()
		list = append(list, registry.MirrorStatus{
			Name: p.name, Listen: p.addr(), Requests: s.Requests, Passed: s.Passed, MissingVary: s.Unkeyed, StrangerBanned: s.StrangerBanned,
			CredentialHeaders: s.Credentials, ChangingHeaders: s.Changing, AdvisedProfile: m.advisedProfile(p.name, requests), Fetches: s.Fetches,
			RefusedPurges: p.server.RefusedPurges(), Warnings: p.server.Warnings(),
		})
	}
	return list
}

// advisedProfile returns the profile that fits the last reads of a mirror, or "".
func (m *mirrors) advisedProfile(name string, requests *traffic.Ledger) string {
	all := m.config.Load().Registries
	at := slices.IndexFunc(all, func(r config.Registry) bool { return r.Name == name })
	if at < 0 { // a leaf has the settings of its parent
		return ""
	}
	var paths []string
	for _, r := range requests.Sample(name).Reads {
		paths = append(paths, "/"+r.Name[:strings.IndexAny(r.Name+"#", "?#")])
	}
	return all[at].AdvisedProfile(paths)
}

// configured notes that a configuration has taken effect.
func (m *mirrors) configured(cfg *config.Config, log *slog.Logger) {
	m.config.Store(cfg)
	m.lineages.advance(cfg, log)
}

// certificateEnd returns when the first certificate of a mirror's port ends; zero: none has one.
func (m *mirrors) certificateEnd() time.Time {
	first := m.keeper.FirstEnd()
	for _, p := range m.list() {
		if end := certs.End(p.tls.Load()); !end.IsZero() && (first.IsZero() || end.Before(first)) {
			first = end
		}
	}
	return first
}
