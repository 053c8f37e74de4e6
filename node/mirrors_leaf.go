package node

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// A leaf gets the shared responses of a mirror from its parent, like any record. Its own
// configuration says only where it listens, and where the requests go that must pass. All
// that decides a request's name and who may have its response comes from the parent.

// openOrigin opens the way for the requests that a leaf's mirror passes on.
func (n *Node) openOrigin(m *config.LeafMirror) (source, error) {
	settings := m.SettingsDigest()
	o := m.Options()
	o.Logger, o.Directory = n.log, n.directory()
	origin, err := upstream.New(o)
	if err != nil {
		return source{}, fmt.Errorf("mirrors.%s: %w", o.Name, err)
	}
	return source{Adapter: origin, settings: settings}, nil
}

// nowhere refuses the requests that pass, and says why.
type nowhere string

func (why nowhere) Pass(context.Context, mirror.Passed) (*outbound.Reply, error) {
	return nil, mirror.NotSentError(why)
}

func (nowhere) Steers(context.Context, *mirror.Options, mirror.Sender) (bool, error) {
	return false, nil
}

func (why nowhere) Resume(context.Context, *registry.Record, int64, io.Reader) (io.ReadCloser, error) {
	return nil, mirror.NotSentError(why)
}

func (nowhere) Refusal() error { return nil }

func (nowhere) Unmatched() []registry.Unmatched { return nil }

// An inheritedMirror is what a leaf learns of a mirror's options.
type inheritedMirror struct {
	Name, Provenance  string
	Guarded           bool `json:",omitempty"`
	Strict            bool `json:",omitempty"`
	Vary, Forward     []string
	Naming            int           `json:",omitempty"` // always 3, which a leaf of 0.9 needs; 0 on an old disk, see [mirror.Options.Former]
	Replaced          []string      `json:",omitempty"`
	IdentityHeaders   []string      `json:",omitempty"`
	Hosts             []string      `json:",omitempty"`
	Links             []mirror.Link `json:",omitempty"`
	Address           string        `json:",omitempty"`
	ServerNames       []string      `json:",omitempty"`
	PreserveHost      bool          `json:",omitempty"`
	Rules             []mirror.Rule
	Contents          []mirror.ContentRule `json:",omitempty"`
	Timeout           time.Duration
	Handlers          []neededPlugin `json:",omitempty"`
	Logins            mirror.Logins  `json:",omitzero"`
	Earlier           []string       `json:",omitempty"`
	Private           bool           `json:",omitempty"` // see [mirror.CredentialsPrivate]
	Separate          bool           `json:",omitempty"` // see [mirror.CredentialsSeparate]
	StorePrivate      bool           `json:",omitempty"`
	IgnorePrivate     bool           `json:",omitempty"`
	ContainerRegistry bool           `json:",omitempty"`
	Website           bool           `json:",omitempty"`
	FetchAsStranger   bool           `json:",omitempty"`
	StrangerAddress   string         `json:",omitempty"`
	UnknownAddress    string         `json:",omitempty"`
	Authenticates     bool           `json:"Lends,omitempty"` // only of a web site, or with Contents
	IgnoreCookies     []string       `json:",omitempty"`
	SessionCookies    []string       `json:",omitempty"`
	HidesSecrets      bool           `json:",omitempty"` // always set, because a leaf of 0.9 would otherwise keep secrets in its names
	MaxBody           int64          `json:",omitempty"`

	unheard bool // this member is new, so Handlers may lack those of its cluster
}

// applyTo returns a leaf's own options with what it has learned. With `credentials: separate` on the
// members, it passes each credential, because only one node can make sense of such a name.
func (in *inheritedMirror) applyTo(o mirror.Options) *mirror.Options {
	o.Provenance, o.Earlier, o.Guarded, o.Strict, o.Vary, o.Forward = in.Provenance, in.Earlier, in.Guarded, in.Strict, in.Vary, in.Forward
	o.Replaced, o.Rules, o.Timeout, o.Former = in.Replaced, in.Rules, in.Timeout, in.Naming == 0
	o.IdentityHeaders = in.IdentityHeaders
	o.Contents, o.Hosts, o.ParentLinks, o.MaxBody = in.Contents, in.Hosts, in.Links, registry.Size(in.MaxBody)
	o.ParentAddress, o.ServerNames = in.Address, slices.Concat(o.ServerNames, in.ServerNames)
	o.PreserveHost, o.StorePrivate, o.IgnorePrivate, o.ContainerRegistry = in.PreserveHost, in.StorePrivate, in.IgnorePrivate, in.ContainerRegistry
	o.Website, o.ParentAuthenticates, o.IgnoreCookies, o.SessionCookies = in.Website, in.Authenticates, in.IgnoreCookies, in.SessionCookies
	o.FetchAsStranger = in.FetchAsStranger
	o.ParentSeparates = in.Separate
	o.StrangerAddress, o.UnknownAddress = in.StrangerAddress, in.UnknownAddress
	if in.Private {
		o.Credentials = mirror.CredentialsPrivate
	}
	return &o
}

// inheritedFrom returns what a leaf learns of a member's options. It is the reverse of applyTo.
func inheritedFrom(o *mirror.Options) inheritedMirror {
	return inheritedMirror{Name: o.Name, Provenance: o.Provenance, Guarded: o.OwnCredential(), Strict: o.Strict, HidesSecrets: true,
		Vary: o.Vary, Forward: o.Forward, Replaced: o.Replaced, Hosts: o.Hosts, Links: o.Links(), Rules: o.Rules, Timeout: o.Timeout,
		Address: o.Address, ServerNames: o.Names(), PreserveHost: o.PreserveHost, Naming: 3, IdentityHeaders: o.IdentityHeaders,
		Private: o.Credentials == mirror.CredentialsPrivate, Separate: o.Credentials == mirror.CredentialsSeparate, StorePrivate: o.StorePrivate, IgnorePrivate: o.IgnorePrivate,
		ContainerRegistry: o.ContainerRegistry, MaxBody: int64(o.MaxBody), Contents: o.Contents, FetchAsStranger: o.FetchAsStranger,
		StrangerAddress: o.StrangerAddress, UnknownAddress: o.UnknownAddress,
		Website: o.Website, Authenticates: (o.Website || len(o.Contents) > 0) && o.Authenticates(), IgnoreCookies: o.IgnoreCookies, SessionCookies: o.SessionCookies}
}

func (n *Node) inheritedMirrors(c *config.Config) (list []inheritedMirror) {
	for i := range c.Registries {
		if o := c.Registries[i].Mirror(); o != nil {
			in := inheritedFrom(o)
			in.Earlier, in.Handlers, in.unheard = n.mirrors.lineages.earlier(o), n.neededBy(o.Name), n.awaitsHandlers(o.Name)
			in.Logins, _ = upstream.LoginsOf(o, n.mirrors.lineages.firstLogin(o.Name)) // the source reports a file that it cannot read
			list = append(list, in)
		}
	}
	return list
}

// inheritedMirror returns what this leaf has learned of a mirror, or what this member tells of it.
func (n *Node) inheritedMirror(name string) (in inheritedMirror, ok bool) {
	if h := n.inherited.Load(); h != nil {
		if i := slices.IndexFunc(h.Mirrors, func(in inheritedMirror) bool { return in.Name == name }); i >= 0 {
			return h.Mirrors[i], true
		}
	}
	return in, false
}

func unknownMirror(name string) string {
	return fmt.Sprintf("this leaf has not learned the mirror %s; its parent must have it, and the leaf's token must be allowed to read all of it", name)
}

// completed returns a setup with the needed handlers, and on a leaf with all that it has learned.
func (n *Node) completed(s server.Setup) server.Setup {
	in, known := n.inheritedMirror(s.Options.Name)
	if in.unheard {
		s.Refusal = unheardMirror(in.Name)
	}
	if n.importer == nil { // A reload may end the need for one of its own handlers while a request is under way.
		return withNeeds(s, slices.DeleteFunc(slices.Clone(in.Handlers), func(h neededPlugin) bool { return !h.byPeers }))
	}
	s = withNeeds(s, in.Handlers)
	if !known { // without the rules, a write would not invalidate all that it changes
		o := *s.Options
		o.Rules = []mirror.Rule{{Path: "*", Pass: true}}
		s.Options, s.Upstream = &o, nowhere(unknownMirror(o.Name))
		return s
	}
	s.Options = in.applyTo(*s.Options)
	if origin, ok := s.Upstream.(*upstream.Source); ok {
		s.Upstream = origin.WithInherited(s.Options)
	}
	return s
}

// moveMirrors applies the newest inherited configuration to the ports. A reload holds the lock of
// the ports while it takes that of the importer, so the caller must not hold that one.
func (n *Node) moveMirrors() {
	m := &n.mirrors
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	for i, p := range m.list() {
		p.server.Move(n.completed(m.setups[i]))
	}
}

// mirrorFaults say which mirrors of a leaf can serve nobody.
func (n *Node) mirrorFaults() (faults []fault.Fault) {
	if n.importer == nil || n.inherited.Load() == nil {
		return nil
	}
	for _, p := range n.mirrors.list() {
		switch in, ok := n.inheritedMirror(p.name); {
		case !ok:
			faults = append(faults, fault.Fault{Kind: fault.MirrorUnusable, Subject: p.name, Text: unknownMirror(p.name)})
		case p.port == nil || p.control.Guarded():
		case in.Guarded:
			faults = append(faults, fault.WithRemedy(fault.MirrorUnusable, p.name,
				"mirror "+p.name+": the members fetch with a credential of their own, so each client needs a token", "set http.tokens"))
		case p.server.Guarded():
			faults = append(faults, fault.WithRemedy(fault.MirrorUnusable, p.name,
				"mirror "+p.name+": this leaf logs in with its certificate, so each client needs a token", "set http.tokens"))
		}
	}
	return faults
}
