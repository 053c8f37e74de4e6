package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"hash/maphash"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/stranger"
	"github.com/edgecache/edgecache/registry"
)

const (
	grace       = time.Second           // how long requests may go on after Close
	finishPause = 20 * time.Millisecond // between two looks at the requests under way
)

// An Upstream takes the requests that pass.
type Upstream interface {
	// Pass sends a request with r.Fields to the origin once. The reply has no hop-by-hop headers,
	// and its body ends with ctx.
	Pass(ctx context.Context, r mirror.Passed) (*outbound.Reply, error)
	// Steers reports whether filters send a client's read to other servers than the fetch of its copy.
	Steers(ctx context.Context, naming *mirror.Options, client mirror.Sender) (bool, error)
	// Resume returns the body of a record from an offset on. Without before, it needs a strong validator.
	Resume(ctx context.Context, rec *registry.Record, offset int64, before io.Reader) (io.ReadCloser, error)
	// Refusal returns an error while the origin refuses the credential of this node.
	Refusal() error
	// Unmatched returns the options that no request to the origin has matched.
	Unmatched() []registry.Unmatched
}

// Resume returns the body of a parent's record from an offset on. The origin may answer a leaf otherwise than
// the members, so only a strong validator shows that the body is the same.
func (s *Server) Resume(ctx context.Context, rec *registry.Record, offset int64) (io.ReadCloser, error) {
	return s.setup.Load().upstream.Resume(ctx, rec, offset, nil)
}

// A Setup is what a reload may change.
type Setup struct {
	Options  *mirror.Options // valid ones
	Key      []byte          // for [mirror.NewSigner]
	Upstream Upstream
	Shared   outbound.Shared // limits and counts the requests that pass
	Bodies   *bodies.Store   // that of the cache
	Pending  mirror.PendingWrites
	TLS      *tls.Config   // for new connections; nil: none
	Timeout  time.Duration // of a lookup; 0: that of Options
	Leaf     bool          // the cache asks a parent, and not the origin
	Backend  bool          // the mirror has no port, so only the handlers that were granted it reach it, and need no token

	LogsAccess bool // the log gets a line for each request

	Handlers func() []web.Named        // those of the node that run now; may be nil
	Needs    []string                  // the names of the handlers without which the mirror answers nobody
	Refusal  string                    // why the mirror answers nobody, whatever its handlers; "": it answers
	Mirror   func(name string) *Server // returns another mirror of the node, or nil
	Results  *Results                  // nil: none is kept
	Cache    Cache
	Prefixes func(in string) []string // those of a registry with the keys of Consul, or nil; it may be nil too

	// Uncached is told the path, as filters see it, of each request that passes or that one denies. It may be nil.
	Uncached func(registry.Key)
}

// A setup is a [Setup] in use. A request keeps the one with which it began.
type setup struct {
	mirror.Options
	upstream      Upstream
	shared        outbound.Shared
	bodies        *bodies.Store
	pending       mirror.PendingWrites
	tls           *tls.Config
	hosts         mirror.Hosts
	sites         []mirror.Site
	links         []mirror.Link
	bases         []base
	linksText     string        // links, for the marks of ETags
	originLinks   []mirror.Link // those among links that are no second host's
	patterns      unmatched.Patterns[mirror.Arrival]
	uncached      func(registry.Key)
	handlers      func() []web.Named
	needs         []string
	refusal       string
	mirror        func(name string) *Server
	results       *Results
	cache         Cache
	prefixes      func(in string) []string
	serial        uint64 // differs between any two of the process
	leaf          bool
	backend       bool
	replacesLinks bool              // some rule does
	jsonLinks     *mirror.JSONLinks // nil unless it does
	logsAccess    bool
	unknownClient netip.Addr // see [mirror.Options.AddressOfUnknown]
	own           bool       // the node logs in to the origin for all clients
	demandsToken  bool       // even if the node has no tokens
	anyPage       bool       // see [mirror.Options.AdmitsAnyPage]
	hasStranger   bool
	visitorsPause time.Duration  // how long a client may stall an upload or a download, if that is more than usual
	heads         registry.Owner // keeps a head with each record
	rewrites      registry.Owner
	pageLinks     registry.Owner // keeps the links with each public page that the stranger has searched
	aliases       aliases
	snapshots     registry.Owner // keeps the parsed keys with each record of Consul's

}

var setups atomic.Uint64

func (s *setup) retire() {
	s.heads.Retire()
	s.rewrites.Retire()
	s.pageLinks.Retire()
	s.snapshots.Retire()
}

// A Server answers the requests of one mirror, which a [Port] brings.
type Server struct {
	name      string
	path      string // chooses the mirror whatever Host is
	control   access.Mirror
	log       *slog.Logger
	setup     atomic.Pointer[setup]
	counts    counts
	headers   headerNotes
	ranges    rangeNotes
	keys      mirror.TokenKeys
	stranger  stranger.Stranger
	sites     knownSites
	silence   siteSilence
	warnings  siteWarnings
	addresses addressNotes
	refused   refusedPurges
	batch     workers.Batch
	draining  atomic.Bool

	lingering atomic.Int32 // handlers' calls that go on after their responses

	gzipTries gzipTries

	ofMembers mirror.Refusal        // only on a leaf
	forbidden mirror.ForbiddenPaths // likewise
	rewriting sync.Mutex            // lets one rewritten body be read into memory at a time

	base    context.Context // ends a while after Close has begun
	stop    context.CancelFunc
	serving context.Context // ends when Close begins
	quit    context.CancelFunc
	running sync.WaitGroup // counts conns and workers
	workers *workers.Pool

	// Nothing joins running once closed is set. It is read under the lock of a set, and Close takes each before it waits.
	closed  atomic.Bool
	conns   connSet
	streams [stripes]connSet // of HTTP/2; their connections may be those of another server
}

// New returns the server for the registry with this name.
func New(name string, d access.Mirror, to Setup, log *slog.Logger) *Server {
	s := &Server{name: name, path: mirrorsPath + name, control: d, log: log}
	s.headers.seed = maphash.MakeSeed()
	s.base, s.stop = context.WithCancel(context.Background())
	s.serving, s.quit = context.WithCancel(s.base)
	s.workers = workers.New(&s.running, s.serving.Done())
	s.Move(to)
	return s
}

// Move applies a new configuration to the requests that come from now on.
func (s *Server) Move(to Setup) {
	next := &setup{Options: to.Options.WithDefaults(), upstream: to.Upstream, shared: to.Shared, pending: to.Pending, tls: to.TLS, leaf: to.Leaf}
	next.Signer = mirror.NewSigner(to.Key)
	next.Name, next.Timeout, next.own = s.name, cmp.Or(to.Timeout, next.Timeout), next.OwnCredential()
	next.logsAccess, next.bodies = to.LogsAccess, to.Bodies
	next.hosts, next.links = mirror.ParseHosts(next.Hosts), next.Links()
	next.linksText, next.bases = fmt.Sprint(next.links), basesOf(next.links)
	next.originLinks = slices.DeleteFunc(slices.Clone(next.links), func(l mirror.Link) bool { return l.Path != "" })
	hasIndexes := slices.ContainsFunc(next.Contents, func(r mirror.ContentRule) bool { return r.Kind == mirror.ContentIndex })
	if hasIndexes { // these decide on further links
		next.linksText += outbound.Identity(next.Contents, next.Authenticates())
	}
	next.replacesLinks = hasIndexes || slices.ContainsFunc(next.Rules, func(r mirror.Rule) bool { return r.ReplaceLinks })
	if next.replacesLinks {
		next.jsonLinks = next.NewJSONLinks()
	}
	next.sites, next.serial = next.Sites(), setups.Add(1)
	next.handlers, next.needs, next.mirror, next.results = to.Handlers, to.Needs, to.Mirror, to.Results
	next.refusal, next.backend, next.cache, next.prefixes = to.Refusal, to.Backend, to.Cache, to.Prefixes
	next.unknownClient = netip.MustParseAddr(next.AddressOfUnknown())
	if next.prefixes == nil {
		next.prefixes = func(string) []string { return nil }
	}
	if next.handlers == nil {
		next.handlers = func() []web.Named { return nil }
	}
	next.demandsToken, next.anyPage = next.DemandsToken(), next.AdmitsAnyPage()
	if next.Website {
		next.visitorsPause, next.hasStranger = next.Timeout, next.HasStranger()
	}
	if next.GoesByVary() {
		next.aliases = make(aliases, maxAliases)
	}
	next.patterns, next.uncached = next.Patterns(), to.Uncached
	if old := s.setup.Load(); old != nil {
		next.patterns.Inherit(old.patterns)
	}
	if old := s.setup.Swap(next); old != nil {
		old.retire()
		s.headers.forgetMended(&next.Options)
		s.addresses.forgetMended()
		if cachingOf(&old.Options) != cachingOf(&next.Options) { // or the forecast would advise what has just been set
			s.control.Traffic().Forget(s.name)
		}
	}
}

// cachingOf returns a digest of the options that decide the name and the outcome of a read.
func cachingOf(o *mirror.Options) string {
	rules := slices.Clone(o.Rules)
	for i := range rules {
		rules[i].StaleIfError = nil // the forecast judges ages anew
	}
	return outbound.Identity(o.Credentials, o.Forward, o.Vary, o.IdentityHeaders, o.MaxBody, o.StorePrivate, o.IgnorePrivate, o.ContainerRegistry, o.StaleWhileRevalidate, rules,
		o.Website, o.FetchAsStranger, o.IgnoreCookies, o.SessionCookies, o.Contents, o.Hosts)
}

// Naming returns the options by which requests get their names now. Nobody may change them.
func (s *Server) Naming() *mirror.Options { return &s.setup.Load().Options }

// Respelled is [mirror.Options.Respelled] with the present rules.
func (s *Server) Respelled(of registry.Selector) (registry.Selector, bool) {
	return s.setup.Load().Respelled(of)
}

// Unmatched returns the options that no request has matched.
func (s *Server) Unmatched() []registry.Unmatched {
	now := s.setup.Load()
	return append(now.patterns.Unmatched(), now.upstream.Unmatched()...)
}

// start runs a fetch in the background, unless the server is closed.
func (s *Server) start(fetch func()) bool {
	s.conns.mu.Lock()
	closed := s.closed.Load()
	if !closed {
		s.running.Add(1)
	}
	s.conns.mu.Unlock()
	if !closed {
		defer s.running.Done()
		s.workers.Go(fetch)
	}
	return !closed
}

// stopServing closes the idle connections, and the others after their answers.
func (s *Server) stopServing() {
	s.draining.Store(true)
	s.quit()
	s.closeConns(false)
}

// Close gives the mirror's requests a second to finish, and waits until its connections have ended.
func (s *Server) Close() {
	s.closed.Store(true)
	s.stopServing()
	late := time.AfterFunc(grace, func() {
		s.stop()
		s.closeConns(true)
	})
	s.running.Wait()
	late.Stop()
	s.stop()
	s.setup.Load().retire()
}
