package allowlist

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
)

// These are the kinds of sockets, which are also the schemes of their URLs.
const (
	TCP  = "tcp"
	TLS  = "tls"
	Unix = "unix"
)

const dnsPrefix = "dns:"

// A Network is what a plugin may reach other than by HTTP: sockets, and names in
// the DNS. It is safe for concurrent use.
type Network struct {
	sockets []Grant  // the entries tcp:// and tls://
	paths   []string // of Unix sockets
	names   []string // in lower case; one may be "*", or begin with "*."
	used    sync.Map // has those of paths and names that a request has matched
}

// ParseAllow reads the list `allow` of a plugin. It returns the entries for HTTP,
// and the others. The error names all mistakes.
func ParseAllow(key string, list []string) (grants []Grant, n *Network, err error) {
	n = &Network{}
	var errs []error
	for i, text := range list {
		scheme, _, _ := strings.Cut(strings.TrimSpace(text), ":")
		var err error
		switch scheme {
		case TCP, TLS:
			err = n.addSocket(scheme, strings.TrimSpace(text))
		case Unix:
			err = n.addPath(strings.TrimSpace(text))
		case "dns":
			err = n.addName(strings.TrimSpace(text))
		default:
			var g Grant
			if g, err = parseRoute(text); err == nil {
				grants = append(grants, g)
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s[%d]: %w", key, i, err))
		}
	}
	return grants, n, errors.Join(errs...)
}

func (n *Network) addSocket(scheme, text string) error {
	first := strings.Fields(text)[0]
	if _, err := ParseSocket(first); err != nil {
		return err
	}
	g, err := Parse("http" + strings.TrimPrefix(text, scheme))
	if err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), `"http:`, `"`+scheme+":"))
	}
	g.text, g.scheme = text, scheme
	n.sockets = append(n.sockets, g)
	return nil
}

func (n *Network) addPath(text string) error {
	u, err := ParseSocket(text)
	if err == nil {
		n.paths = append(n.paths, u.Path)
	}
	return err
}

func (n *Network) addName(text string) error {
	name := normal(strings.TrimPrefix(text, dnsPrefix))
	if rest := strings.TrimPrefix(name, "*."); name != "*" && (rest == "" || strings.ContainsAny(rest, "*/: \t")) {
		return fmt.Errorf("%q: a name as in dns:web.example.com or dns:*.example.com expected", text)
	}
	n.names = append(n.names, name)
	return nil
}

// ParseSocket reads the URL of a socket: tcp://host:port, tls://host:port or
// unix:///path. It returns the URL in its usual form.
func ParseSocket(text string) (*url.URL, error) {
	if file, ok := strings.CutPrefix(text, Unix+"://"); ok && path.IsAbs(file) && path.Clean(file) == file {
		return &url.URL{Scheme: Unix, Path: file}, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != TCP && u.Scheme != TLS || u.Hostname() == "" || u.Port() == "" || u.User != nil || u.RequestURI() != "/" || u.Fragment != "" {
		if scheme, rest, ok := strings.Cut(text, "://"); ok && strings.Contains(rest, "@") {
			text = scheme + "://…" + rest[strings.LastIndex(rest, "@"):]
		}
		return nil, fmt.Errorf("%.200q: tcp://host:port, tls://host:port or unix:///absolute/path expected", text)
	}
	return &url.URL{Scheme: u.Scheme, Host: usual(u)}, nil
}

// GrantsSockets reports whether some socket of one of these kinds may be opened.
func (n *Network) GrantsSockets(kinds []string) bool {
	return len(n.paths) > 0 && slices.Contains(kinds, Unix) ||
		slices.ContainsFunc(n.sockets, func(g Grant) bool { return slices.Contains(kinds, TLS) || slices.Contains(kinds, g.scheme) })
}

// GrantsNames reports whether some name may be looked up.
func (n *Network) GrantsNames() bool { return len(n.names) > 0 }

// AllowSocket returns a [Denial] if a socket that [ParseSocket] returned may not be
// opened. A grant of TCP includes TLS, which a plugin could speak by itself.
func (n *Network) AllowSocket(u *url.URL) error {
	entry := Unix + "://" + u.Path
	if u.Scheme != Unix {
		entry = Of(u)
	}
	if u.Scheme == Unix && slices.Contains(n.paths, u.Path) {
		n.used.Store(u.Path, true)
		return nil
	}
	if len(n.rulesOf(u).granted) > 0 {
		return nil
	}
	return Denial(fmt.Sprintf("%s is not among what the operator allows: allow: [%[1]q] would grant it", entry))
}

// AllowAddress returns a [Denial] if the host of a socket may not be at this address,
// which includes a port.
func (n *Network) AllowAddress(u *url.URL, address string) error {
	return n.rulesOf(u).AllowAddress(u.Host, address)
}

// rulesOf returns the entries that cover a socket, so that the networks of an entry
// for TLS admit no plain connection.
func (n *Network) rulesOf(u *url.URL) *Rules {
	r := &Rules{}
	for _, g := range n.sockets {
		if (g.scheme == TCP || u.Scheme == TLS) && g.reaches(hostOf(u), u.Port()) {
			g.noteOrigin()
			r.granted = append(r.granted, g)
		}
	}
	return r
}

// AllowName returns a [Denial] if a name may not be looked up in the DNS. The name
// must have no escapes.
func (n *Network) AllowName(name string) error {
	name = strings.TrimSuffix(strings.ToLower(name), ".")
	for _, granted := range n.names {
		if suffix, wild := strings.CutPrefix(granted, "*"); granted == name || wild && len(name) > len(suffix) && strings.HasSuffix(name, suffix) {
			n.used.Store(granted, true)
			return nil
		}
	}
	return Denial(fmt.Sprintf("the name %s is not among what the operator allows: allow: [%q] would grant it", name, dnsPrefix+name))
}

// Unused returns the entries that no socket or lookup has matched.
func (n *Network) Unused() []string {
	texts := Unused(n.sockets)
	add := func(prefix string, entries []string) {
		for _, entry := range entries {
			if _, used := n.used.Load(entry); !used {
				texts = append(texts, prefix+entry)
			}
		}
	}
	add(Unix+"://", n.paths)
	add(dnsPrefix, n.names)
	return texts
}
