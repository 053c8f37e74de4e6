package http

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/textfile"
)

// Options are the section `http` of the configuration, which is about the data
// port. Start from [Defaults].
type Options struct {
	Listen         string              `yaml:"listen"`
	TLS            TLSOptions          `yaml:"tls"`
	Tokens         []Token             `yaml:"tokens"`          // none, and no Issued: everybody may use the data port
	Issued         *Claims             `yaml:"-"`               // tokens of the issuer that Deps.Verify knows; nil: they are not valid here
	Faces          []string            `yaml:"faces"`           // other protocols on the data port, see FaceNames
	Anonymous      []string            `yaml:"anonymous"`       // those of Faces that need no token
	PublicURL      string              `yaml:"public_url"`      // the beginning of links to this node
	Hosts          []string            `yaml:"hosts"`           // values of the header Host that are accepted, besides addresses and localhost
	CORS           []string            `yaml:"cors"`            // origins whose pages may read the data port; "*": all; "none": not even the public faces
	MaxAge         time.Duration       `yaml:"max_age"`         // how long clients may cache an answer, within its TTL; 0: not at all
	Timeout        time.Duration       `yaml:"timeout"`         // the time limit for all fetches of one request together
	Drain          time.Duration       `yaml:"drain"`           // how long the node reports that it is not ready before it closes
	Zones          map[string][]string `yaml:"zones"`           // by zone: the networks of its clients
	TrustedProxies []string            `yaml:"trusted_proxies"` // networks of proxies whose X-Forwarded-For is believed
	Limits         Limits              `yaml:"limits"`
}

// Limits bound what clients may use. 0 means no limit, except for Header.
type Limits struct {
	Connections       int           `yaml:"connections"`
	PerIP             int           `yaml:"per_ip"`              // connections of one client address
	RequestsPerSecond int           `yaml:"requests_per_second"` // of one client address
	Waiters           int           `yaml:"waiters"`             // how many lookups and watches may wait for changes at the same time
	Wait              time.Duration `yaml:"wait"`                // the longest time that a lookup may wait for a change
	Header            registry.Size `yaml:"header"`              // of the request line and the headers together; each connection has a buffer of this size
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

// A Token is a bearer token. SHA256 is the hash of its bytes, in hexadecimal.
type Token struct {
	Name       string   `yaml:"name" json:"name"`
	SHA256     string   `yaml:"sha256" json:"sha256"`
	Scopes     []string `yaml:"scopes" json:"scopes"`
	Registries []string `yaml:"registries" json:"registries,omitempty"` // the registries that it may invalidate, refresh and write values to; none: all
	Read       []string `yaml:"read" json:"read,omitempty"`             // what it may read, see [registry.ParseReads]; none: all
}

// AdminOptions are the section `admin` of the configuration. Start from
// [AdminDefaults].
type AdminOptions struct {
	Listen   string     `yaml:"listen"`
	TLS      TLSOptions `yaml:"tls"`
	Tokens   []Token    `yaml:"tokens"`
	Issued   *Claims    `yaml:"-"`        // as in [Options]
	Hosts    []string   `yaml:"hosts"`    // values of the header Host that are accepted, besides those for loopback
	Insecure bool       `yaml:"insecure"` // allow an address that other machines reach without TLS and tokens
}

// These are the scopes of tokens. admin includes all others. No token has the
// scope of routes that need none, where a token only tells filters who asks.
const (
	scopeAnyone     = "anyone"
	scopeRead       = "read"
	scopeMetrics    = "metrics"
	scopeWrite      = "write" // values, and what a face passes on to a registry
	scopeInvalidate = "invalidate"
	scopeAdmin      = "admin"
)

// corsNone is the entry of Options.CORS with which no web page may read an answer.
const corsNone = "none"

// Defaults returns the default configuration of the data port.
func Defaults() Options {
	return Options{
		Listen: "127.0.0.1:7400", Faces: slices.Clone(FaceNames), Timeout: 5 * time.Second, Drain: 5 * time.Second,
		Limits: Limits{
			Connections: 50_000, Waiters: 20_000, Wait: 10 * time.Minute,
			Header: 8 << 10, Body: 1 << 20, Read: 5 * time.Second, Idle: 75 * time.Second,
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
	m.tokens(o.Tokens)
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
	m.tokens(o.Tokens)
	m.hosts(o.Hosts)
	if !o.Insecure && !isLoopback(o.Listen) && (o.TLS.Cert == "" || len(o.Tokens) == 0 && o.Issued == nil) {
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

func (m *mistakes) tokens(tokens []Token) {
	seen := map[string]bool{}
	for i, t := range tokens {
		key := fmt.Sprintf("tokens[%d].", i)
		if err := registry.CheckLabel(t.Name); err != nil {
			m.add(key+"name", "%w", err)
		} else if seen[t.Name] {
			m.add(key+"name", "%q is taken by an earlier token", t.Name)
		}
		seen[t.Name] = true
		if sum, err := hex.DecodeString(t.SHA256); err != nil || len(sum) != 32 {
			m.add(key+"sha256", "64 hexadecimal digits expected, as `printf %%s TOKEN | sha256sum` prints")
		}
		m.rights(key, t.Scopes, t.Registries, t.Read)
	}
}

// rights checks what a token or a role allows. key is its own, with a dot.
func (m *mistakes) rights(key string, has, registries, read []string) {
	scopes := []string{scopeRead, scopeWrite, scopeMetrics, scopeInvalidate, scopeAdmin}
	if len(has) == 0 {
		m.add(key+"scopes", "empty; one or more of %v expected", scopes)
	}
	for _, s := range has {
		if !slices.Contains(scopes, s) {
			m.add(key+"scopes", "%q: one of %v expected", s, scopes)
		}
	}
	for _, r := range registries {
		if err := registry.CheckLabel(r); err != nil {
			m.add(key+"registries", "%w", err)
		}
	}
	if _, err := registry.ParseReads(read); err != nil {
		m.add(key+"read", "%w", err)
	}
}

func (m *mistakes) networks(key string, networks []string) {
	for i, n := range networks {
		if _, err := parseNetwork(n); err != nil {
			m.add(fmt.Sprintf("%s[%d]", key, i), "%w", err)
		}
	}
}

// parseNetwork reads a network such as 10.1.0.0/16, or a single address.
func parseNetwork(s string) (netip.Prefix, error) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.Masked(), nil
	}
	if a, err := netip.ParseAddr(s); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
	}
	return netip.Prefix{}, fmt.Errorf("%q: an address or a network like 10.1.0.0/16 expected", s)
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
	if l.Body > 1<<30 {
		m.add("limits.body", "%s: at most 1GiB expected", l.Body)
	}
	m.notNegative("limits.wait", l.Wait)
	m.notNegative("limits.read", l.Read)
	m.notNegative("limits.idle", l.Idle)
}
