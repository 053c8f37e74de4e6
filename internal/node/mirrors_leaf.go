package node

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/server"
	"github.com/edgecache/edgecache/internal/mirror/upstream"
	"github.com/edgecache/edgecache/internal/netio/door"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/strictyaml"
)

// A leaf gets the shared responses of a mirror from its parent, like any record. Its own
// configuration says only where it listens, and where the requests go that must pass. All
// that decides a request's name and who may have its response comes from the parent.

// A leafMirror is one entry of the list `mirrors`.
type leafMirror struct {
	Name      string        `yaml:"name"` // of the parent's registry
	Listen    string        `yaml:"listen"`
	ListenTLS door.TLS      `yaml:"listen_tls,omitempty"`
	Address   string        `yaml:"address,omitempty"` // of the origin, or of a member's mirror; "": no request passes
	TokenFile string        `yaml:"token_file,omitempty"`
	TLS       outbound.TLS  `yaml:"tls,omitempty"`
	MaxUpload registry.Size `yaml:"max_upload,omitempty"`
}

func (l *leafMirror) options() mirror.Options {
	return mirror.Options{Name: l.Name, Listen: l.Listen, ListenTLS: l.ListenTLS, Address: l.Address, TokenFile: l.TokenFile,
		TLS: l.TLS, MaxUpload: l.MaxUpload}.WithDefaults()
}

// MirrorPorts returns the options of each mirror that the node listens for, by the key of
// its entry. Those of a leaf lack what it learns from its parent.
func (c *Config) MirrorPorts(yield func(key string, o *mirror.Options) bool) {
	for i := range c.Registries {
		if o := c.Registries[i].Mirror(); o != nil && !yield("registries."+o.Name, o) {
			return
		}
	}
	for i := range c.Mirrors {
		if o := c.Mirrors[i].options(); !yield("mirrors."+o.Name, &o) {
			return
		}
	}
}

func (c *Config) validateLeafMirrors(m *strictyaml.Mistakes) {
	if !c.IsLeaf() && len(c.Mirrors) > 0 {
		m.Add("mirrors", "only a leaf has this list; on other nodes, a mirror is one of registries, with type: http")
		return
	}
	taken := c.listeners()
	for i := range c.Mirrors {
		o, at := c.Mirrors[i].options(), fmt.Sprintf("mirrors[%d]", i)
		if err := registry.CheckLabel(c.Mirrors[i].Name); err != nil {
			m.Add(at+".name", "%v; it is the name of the parent's registry", err)
		} else if slices.ContainsFunc(c.Mirrors[:i], func(l leafMirror) bool { return l.Name == o.Name }) {
			m.Add(at+".name", "%q is taken by an earlier mirror", o.Name)
		}
		checkMirrorPort(m, at, &o, taken)
		taken = append(taken, listener{"mirrors." + o.Name + ".listen", o.Listen})
		switch {
		case o.Address == "" && (o.TokenFile != "" || o.TLS != outbound.TLS{}):
			m.Add(at+".address", "missing; token_file and tls are for the requests that pass to it")
		case o.TokenFile != "" && len(c.HTTP.Tokens) == 0 && c.HTTP.Issued == nil:
			m.Add(at+".token_file", needsTokens)
		}
		o.Address = cmp.Or(o.Address, "http://localhost") // any will do, as none is needed
		m.Section(at, o.Validate())
	}
}

// openOrigin opens the way for the requests that a leaf's mirror passes on.
func (n *Node) openOrigin(m *leafMirror) (source, error) {
	settings := settingsOf(strictyaml.Fields(reflect.ValueOf(m).Elem()))
	o := m.options()
	o.Logger = n.log
	origin, err := upstream.New(o)
	if err != nil {
		return source{}, fmt.Errorf("mirrors.%s: %w", o.Name, err)
	}
	return source{Adapter: origin, settings: settings}, nil
}

// nowhere refuses the requests that pass, and says why.
type nowhere string

func (why nowhere) Send(context.Context, mirror.Passed) (*http.Response, error) {
	return nil, mirror.NotSentError(why)
}

// An inheritedMirror is what a leaf learns of a mirror's options.
type inheritedMirror struct {
	Name, Provenance string
	Guarded          bool `json:",omitempty"`
	Strict           bool `json:",omitempty"`
	Vary, Forward    []string
	Rules            []mirror.Rule
	Timeout          time.Duration
}

func (c *Config) inheritedMirrors() (list []inheritedMirror) {
	for i := range c.Registries {
		if o := c.Registries[i].Mirror(); o != nil {
			list = append(list, inheritedMirror{Name: o.Name, Provenance: o.Provenance, Guarded: o.OwnCredential(), Strict: o.Strict,
				Vary: o.Vary, Forward: o.Forward, Rules: o.Rules, Timeout: o.Timeout})
		}
	}
	return list
}

// inheritedMirror returns what this leaf has learned of a mirror.
func (n *Node) inheritedMirror(name string) (in inheritedMirror, ok bool) {
	if h := n.heritage.Load(); h != nil {
		if i := slices.IndexFunc(h.Mirrors, func(in inheritedMirror) bool { return in.Name == name }); i >= 0 {
			return h.Mirrors[i], true
		}
	}
	return in, false
}

func unknownMirror(name string) string {
	return fmt.Sprintf("this leaf has not learned the mirror %s; its parent must have it, and the leaf's token must be allowed to read all of it", name)
}

// completed returns the setup of a leaf with what it has learned. Credentials stay
// [mirror.CredentialsPass], because they must not travel to the parent.
func (n *Node) completed(s server.Setup) server.Setup {
	if n.heir == nil {
		return s
	}
	o := *s.Options
	if in, ok := n.inheritedMirror(o.Name); ok {
		o.Provenance, o.Guarded, o.Strict, o.Vary, o.Forward = in.Provenance, in.Guarded, in.Strict, in.Vary, in.Forward
		o.Rules, o.Timeout = in.Rules, in.Timeout
	} else { // without the rules, a write would not invalidate all that it changes
		o.Rules, s.Upstream = []mirror.Rule{{Path: "*", Pass: true}}, nowhere(unknownMirror(o.Name))
	}
	s.Options = &o
	return s
}

// moveMirrors applies the newest heritage to a leaf's ports. A reload holds the lock of
// the ports while it takes that of the heir, so the caller must not hold that one.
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

// mirrorProblems say which mirrors of a leaf can serve nobody.
func (n *Node) mirrorProblems() (problems []string) {
	if n.heir == nil || n.heritage.Load() == nil {
		return nil
	}
	for _, p := range n.mirrors.list() {
		switch in, ok := n.inheritedMirror(p.name); {
		case !ok:
			problems = append(problems, unknownMirror(p.name))
		case in.Guarded && !p.door.Guarded():
			problems = append(problems, fmt.Sprintf("mirror %s: the members fetch with a credential of their own, so each client needs a token; set http.tokens", p.name))
		}
	}
	return problems
}
