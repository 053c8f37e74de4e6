package http

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

// Options are the section `http` of the configuration, which is about the data
// port. Start from [Defaults].
type Options struct {
	Listen         string              `yaml:"listen"`
	TLS            TLSOptions          `yaml:"tls"`
	HTTP2          bool                `yaml:"http2"`           // with TLS, clients may choose HTTP/2
	Tokens         []Token             `yaml:"tokens"`          // none, and no Issued: see WithoutTokens
	WithoutTokens  string              `yaml:"without_tokens"`  // PortOpen, PortClosed, or "": open until the port has had a token
	Issued         *Claims             `yaml:"-"`               // tokens of the issuer that Deps.Verify knows; nil: they are not valid here
	Faces          []string            `yaml:"faces"`           // other protocols on the data port, see FaceNames
	Anonymous      []string            `yaml:"anonymous"`       // those of Faces that need no token
	PublicURL      string              `yaml:"public_url"`      // the beginning of links to this node
	Hosts          []string            `yaml:"hosts"`           // values of the header Host that are accepted, besides addresses and localhost
	CORS           []string            `yaml:"cors"`            // origins whose pages may read the data port; "*": all; "none": not even an editor may read the public faces
	MaxAge         time.Duration       `yaml:"max_age"`         // how long clients may cache an answer, within its TTL; 0: not at all
	Timeout        time.Duration       `yaml:"timeout"`         // the time limit for all fetches of one request together
	Drain          time.Duration       `yaml:"drain"`           // how long the node reports that it is not ready before it closes
	Zones          map[string][]string `yaml:"zones"`           // by zone: the networks of its clients
	TrustedProxies []string            `yaml:"trusted_proxies"` // networks of proxies whose X-Forwarded-For is believed
	Limits         Limits              `yaml:"limits"`

	// StandardSockets makes the data port and the mirrors use Go's own sockets on Linux too, as on other systems.
	StandardSockets bool `yaml:"standard_sockets"`
}

// Limits bound what clients may use. 0 means no limit, except for Header and MirrorHeader.
type Limits struct {
	Connections       int           `yaml:"connections"`
	PerIP             int           `yaml:"per_ip"`              // connections of one client address
	RequestsPerSecond int           `yaml:"requests_per_second"` // of one client address
	Waiters           int           `yaml:"waiters"`             // how many lookups and watches may wait for changes at the same time
	Wait              time.Duration `yaml:"wait"`                // the longest time that a lookup may wait for a change
	Header            registry.Size `yaml:"header"`              // of the request line and the headers together; a connection that is in use has a buffer of this size
	MirrorHeader      registry.Size `yaml:"mirror_header"`       // the same on the ports of mirrors, whose buffers grow beyond Header only for a request that needs it; 0: Header
	Body              registry.Size `yaml:"body"`
	Read              time.Duration `yaml:"read"` // the time from the first byte of a request to the last
	Idle              time.Duration `yaml:"idle"` // the time between two requests on a connection
}

// TLSOptions name PEM files with the certificate of a port. If ClientCA is set,
// clients must show a certificate that this authority has signed.
type TLSOptions struct {
	Cert     string `yaml:"cert"`
	Key      string `yaml:"key"`
	ClientCA string `yaml:"client_ca"`
}

// A Token is a bearer token. It has a Name, the SHA256 of its bytes in hexadecimal, and
// Scopes. Registries limits what it may change, and Read what it may read.
type Token = auth.Token

// Claims say what the claims in a token of the issuer mean. Name is the claim that names
// the caller, and the first of the Roles that matches gives the rights. EndAtExpiry ends
// open requests when their token expires. Start from [ClaimsDefaults].
type Claims = auth.Claims

// A Role gives rights to the tokens in which a Claim has a Value. Scopes, Registries and
// Read are as for a [Token].
type Role = auth.Role

// ClaimsDefaults returns the default configuration, in which no token has rights.
func ClaimsDefaults() Claims { return Claims{Name: "sub", EndAtExpiry: true} }

// AdminOptions are the section `admin` of the configuration. Start from
// [AdminDefaults].
type AdminOptions struct {
	Listen        string     `yaml:"listen"`
	TLS           TLSOptions `yaml:"tls"`
	Tokens        []Token    `yaml:"tokens"`
	WithoutTokens string     `yaml:"without_tokens"` // as in [Options]
	Issued        *Claims    `yaml:"-"`              // as in [Options]
	Hosts         []string   `yaml:"hosts"`          // values of the header Host that are accepted, besides those for loopback
	Insecure      bool       `yaml:"insecure"`       // allow an address that other machines reach without TLS and tokens
}

// These are the values of WithoutTokens: a port without tokens lets everybody in, or nobody.
const (
	PortOpen   = auth.Open
	PortClosed = auth.Closed
)

// Guarded reports whether these options make the port demand a token.
func (o Options) Guarded() bool {
	return len(o.Tokens) > 0 || o.Issued != nil || o.WithoutTokens == PortClosed
}

// Guarded reports whether these options make the port demand a token.
func (o AdminOptions) Guarded() bool {
	return len(o.Tokens) > 0 || o.Issued != nil || o.WithoutTokens == PortClosed
}

// corsNone is the entry of Options.CORS with which no origin may read an answer, not even an editor's.
const corsNone = "none"

// Defaults returns the default configuration of the data port.
func Defaults() Options {
	return Options{
		Listen: "127.0.0.1:7400", Faces: slices.Clone(FaceNames), Timeout: 5 * time.Second, Drain: 5 * time.Second,
		Limits: Limits{
			Connections: 50_000, Waiters: 20_000, Wait: 10 * time.Minute,
			Header: 8 << 10, Body: 1 << 20, Read: 5 * time.Second, Idle: 75 * time.Second,
			MirrorHeader: 40 << 10, // nginx takes up to 33 KiB, and the cookies of some logins need that
		},
	}
}

// AdminDefaults returns the default configuration of the admin port.
func AdminDefaults() AdminOptions { return AdminOptions{Listen: "127.0.0.1:7401"} }

// Validate returns all mistakes at once. Each begins with its key.
func (o Options) Validate() error {
	m := &mistakes{}
	m.listen(o.Listen)
	m.tls(o.TLS)
	m.tokens(o.Tokens, o.WithoutTokens)
	m.faces("faces", o.Faces, FaceNames)
	m.faces("anonymous", o.Anonymous, o.Faces)
	if u, err := url.Parse(o.PublicURL); o.PublicURL != "" &&
		(err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "") {
		m.add("public_url", "%q: a URL like https://edge.example.com expected", textfile.WithoutCredentials(o.PublicURL))
	}
	m.hosts(o.Hosts)
	for i, origin := range o.CORS {
		u, err := url.Parse(origin)
		if origin == corsNone {
			if len(o.CORS) > 1 {
				m.add(fmt.Sprintf("cors[%d]", i), "%s must be the only entry", corsNone)
			}
		} else if origin != "*" && (err != nil || u.Scheme == "" || u.Host == "" || origin != u.Scheme+"://"+u.Host) {
			m.add(fmt.Sprintf("cors[%d]", i), "%q: an origin like https://app.example.com or * expected, or none", textfile.WithoutCredentials(origin))
		}
	}
	m.notNegative("max_age", o.MaxAge)
	m.notNegative("drain", o.Drain)
	if o.Timeout <= 0 {
		m.add("timeout", "%s: more than 0 expected", o.Timeout)
	}
	for zone, networks := range o.Zones {
		if zone == "" {
			m.add("zones", "a zone has an empty name")
		}
		m.networks("zones."+zone, networks)
	}
	m.networks("trusted_proxies", o.TrustedProxies)
	m.limits(o.Limits)
	return m.err()
}

// Validate returns all mistakes at once. Each begins with its key.
func (o AdminOptions) Validate() error {
	m := &mistakes{}
	m.listen(o.Listen)
	m.tls(o.TLS)
	m.tokens(o.Tokens, o.WithoutTokens)
	m.hosts(o.Hosts)
	if !o.Insecure && !isLoopback(o.Listen) && (o.TLS.Cert == "" || !o.Guarded()) {
		m.add("listen", "%q is not a loopback address: it needs `tls` and `tokens`, or `insecure: true`", o.Listen)
	}
	return m.err()
}

// isLoopback reports whether only this machine can reach a listen address.
func isLoopback(listen string) bool {
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}

// mistakes collects what is wrong with a section.
type mistakes struct{ errs []error }

func (m *mistakes) add(key, format string, args ...any) {
	m.errs = append(m.errs, fmt.Errorf("%s: "+format, append([]any{key}, args...)...))
}

// err returns the mistakes in a fixed order, even if they come from a map.
func (m *mistakes) err() error {
	slices.SortStableFunc(m.errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(m.errs...)
}

func (m *mistakes) notNegative(key string, d time.Duration) {
	if d < 0 {
		m.add(key, "%s is negative", d)
	}
}

func (m *mistakes) listen(listen string) {
	_, port, err := net.SplitHostPort(listen)
	if n, perr := strconv.Atoi(port); err != nil || perr != nil || n < 0 || n > 65535 {
		m.add("listen", "%q: host:port expected, as in 127.0.0.1:7400", listen)
	}
}

func (m *mistakes) tokens(tokens []Token, without string) {
	m.errs = append(m.errs, auth.CheckTokens(tokens)...)
	if without != "" && without != PortOpen && without != PortClosed {
		m.add("without_tokens", "%q: %s or %s expected", without, PortOpen, PortClosed)
	}
}

func (m *mistakes) faces(key string, names, known []string) {
	for i, name := range names {
		if !slices.Contains(known, name) {
			m.add(fmt.Sprintf("%s[%d]", key, i), "%q: one of [%s] expected", name, strings.Join(known, ", "))
		}
	}
}

func (m *mistakes) hosts(hosts []string) {
	for i, host := range hosts {
		if host == "" || strings.ContainsAny(host, "/ ") {
			m.add(fmt.Sprintf("hosts[%d]", i), "%q: a host name or address without scheme and path expected", host)
		}
	}
}

func (m *mistakes) tls(o TLSOptions) {
	if (o.Cert == "") != (o.Key == "") {
		m.add("tls", "cert and key are given together or not at all")
	}
	if o.ClientCA != "" && o.Cert == "" {
		m.add("tls.client_ca", "it needs cert and key")
	}
}

func (m *mistakes) networks(key string, networks []string) {
	for i, n := range networks {
		if _, err := addresses.ParseNetwork(n); err != nil {
			m.add(fmt.Sprintf("%s[%d]", key, i), "%w", err)
		}
	}
}

func (m *mistakes) limits(l Limits) {
	for _, n := range []struct {
		key   string
		value int64
	}{{"connections", int64(l.Connections)}, {"per_ip", int64(l.PerIP)}, {"requests_per_second", int64(l.RequestsPerSecond)},
		{"waiters", int64(l.Waiters)}, {"body", int64(l.Body)}} {
		if n.value < 0 {
			m.add("limits."+n.key, "%d is negative", n.value)
		}
	}
	if l.Header < 1<<10 || l.Header > 1<<20 {
		m.add("limits.header", "%s: 1KiB to 1MiB expected", l.Header)
	}
	if l.MirrorHeader != 0 && (l.MirrorHeader < 1<<10 || l.MirrorHeader > 1<<20) {
		m.add("limits.mirror_header", "%s: 1KiB to 1MiB expected, or 0 for the size of limits.header", l.MirrorHeader)
	}
	if l.Body > 1<<30 {
		m.add("limits.body", "%s: at most 1GiB expected", l.Body)
	}
	m.notNegative("limits.wait", l.Wait)
	m.notNegative("limits.read", l.Read)
	m.notNegative("limits.idle", l.Idle)
}
