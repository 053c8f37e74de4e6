// Package tools is the adapter that asks MCP servers which tools they have. A
// record has the name of its server, and its document has the tools as the
// server sent them.
//
// The operator names the servers, or a registry of kind mcp that lists them. A
// server from a registry is asked only over https and only at a public address,
// unless the operator allows more.
//
// One caller at a time talks to a server. While a watch holds a session with it,
// lookups read the list in that session.
//
// The source first asks in the protocol 2026-07-28. If the server fails that request,
// or is silent for a third of the timeout, it falls back on initialize. If a server from
// a registry does not answer, the source tries its replicas with the same path, and then
// those of the other transport.
//
// If the registry replaces all addresses of a server, its watch asks the new address at
// once, unless streams is 0. If that address does not answer, the old list stays until
// its TTL ends.
package tools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Options configure a Source. The fields with a yaml key are keys of the
// registry's configuration, and the program sets the others.
type Options struct {
	Servers     []Server         `yaml:"servers,omitempty"`
	From        string           `yaml:"from,omitempty"`        // a registry of kind mcp, whose servers are asked too
	Allow       registry.Strings `yaml:"allow,omitempty"`       // origins of servers of From, as in "http://mcp.internal:8080 10.0.0.0/8"; those that are public and have https need no entry
	TLS         TLS              `yaml:"tls,omitempty"`         //
	Connections int              `yaml:"connections,omitempty"` // how many servers are asked at the same time
	Streams     int              `yaml:"streams,omitempty"`     // how many servers may announce changes at the same time, each over a connection of its own; 0: none
	MaxBytes    registry.Size    `yaml:"max_bytes,omitempty"`   // of everything that one server sends for its list

	SharePrivate bool `yaml:"share_private,omitempty"` // as Server.SharePrivate, for all servers

	Name     string                                   `yaml:"-"` // of the registry, in errors
	Services []string                                 `yaml:"-"` // patterns that choose among the servers of From; nil: all
	Timeout  time.Duration                            `yaml:"-"` // of asking one server; 0: 5 s
	Engine   func() registry.Engine                   `yaml:"-"` // answers lookups in From; nil only without From
	Inject   func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none
}

// A Server is an MCP server that the operator names. If a server of From has the
// same name, this one replaces it.
type Server struct {
	Name      string            `yaml:"name"`
	URL       string            `yaml:"url"`
	Transport string            `yaml:"transport,omitempty"`  // streamable-http or sse; "": the first that the server speaks
	TokenFile string            `yaml:"token_file,omitempty"` // has the bearer token, and is read for each connection
	Headers   map[string]string `yaml:"headers,omitempty"`    // ${env.NAME} and ${file./path} in a value stand for secrets

	// SharePrivate lets every reader see a list that the server calls private, although
	// the node has asked for it with a credential.
	SharePrivate bool `yaml:"share_private,omitempty" json:",omitempty"`
	// PublicURL is the address that readers get, as it is written. "": URL, without what
	// may be a key.
	PublicURL string `yaml:"public_url,omitempty" json:",omitempty"`
}

// TLS has the fields of fetch.TLS. Cert, Key and ServerName apply to Servers and to
// the origins in Allow, and not to other servers of From.
type TLS outbound.TLS

func (t TLS) load() (certs.Client, error) {
	return outbound.TLS(t).Load(outbound.CAReplace, nil)
}

// These are the values of Server.Transport, which are also protocols of
// endpoints.
const (
	transportAuto       = "auto"
	transportStreamable = "streamable-http"
	transportSSE        = "sse"
)

// Defaults returns the options of a registry without any configuration.
func Defaults() Options { return Options{Connections: 64, Streams: 64, MaxBytes: 8 << 20} }

// refusedHeaders cannot be configured, because the client sets them itself.
var refusedHeaders = []string{"Accept", "Accept-Encoding", "Connection", "Content-Length", "Content-Type", "Host",
	"Mcp-Method", "Mcp-Protocol-Version", "Mcp-Session-Id", "Transfer-Encoding"}

func (o Options) withDefaults() Options {
	o.Name = cmp.Or(o.Name, "tools")
	o.Timeout = cmp.Or(o.Timeout, 5*time.Second)
	return o
}

// Validate returns all mistakes at once. Each begins with its configuration
// key. Validate also reads the files that the options name.
func (o *Options) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(o.Servers) == 0 && o.From == "" {
		bad("servers: missing; servers, or from with the name of a registry of kind mcp, expected")
	}
	names := map[string]bool{}
	for i := range o.Servers {
		s := &o.Servers[i]
		if names[s.Name] {
			bad("servers[%d].name: %q is taken by an earlier server", i, s.Name)
		}
		names[s.Name] = true
		for _, err := range s.mistakes() {
			bad("servers[%d].%w", i, err)
		}
	}
	if _, err := allowlist.ParseList("allow", o.Allow); err != nil {
		errs = append(errs, err)
	}
	if len(o.Allow) > 0 && o.From == "" {
		bad("allow: it is about the servers of from, which is missing")
	}
	if _, err := o.TLS.load(); err != nil {
		errs = append(errs, err)
	}
	if o.Connections < 1 || o.Connections > 1000 {
		bad("connections: %d: 1 to 1000 expected", o.Connections)
	}
	if o.Streams < 0 || o.Streams > 10000 {
		bad("streams: %d: 0 to 10000 expected", o.Streams)
	}
	if o.MaxBytes < 1<<10 {
		bad("max_bytes: %s: at least 1KiB expected", o.MaxBytes)
	}
	return errors.Join(errs...)
}

func (s *Server) mistakes() (errs []error) {
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if err := registry.CheckName(s.Name); err != nil {
		bad("name: %w", err)
	}
	if err := checkURL(s.URL); err != nil {
		bad("url: %w", err)
	}
	if err := checkURL(s.PublicURL); s.PublicURL != "" && err != nil {
		bad("public_url: %w", err)
	}
	if !slices.Contains([]string{"", transportAuto, transportStreamable, transportSSE}, s.Transport) {
		bad("transport: %q: auto, streamable-http or sse expected", s.Transport)
	}
	return append(errs, s.credentials().Mistakes(refusedHeaders...)...)
}

func (s *Server) credentials() outbound.Credentials {
	return outbound.Credentials{TokenFile: s.TokenFile, Headers: s.Headers}
}

// checkURL returns an error unless a server can be asked at this URL. The error
// does not quote the URL, which may contain secrets.
func checkURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case text == "":
		return errors.New("missing; a URL as in https://mcp.example.com/mcp expected")
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "", strings.ContainsAny(text, "{} "):
		return errors.New("not understood; a URL as in https://mcp.example.com/mcp expected")
	case u.User != nil:
		return errors.New("it has a user; credentials belong in token_file or headers")
	}
	return nil
}

// documentVersion must be raised when a change of the program makes the documents
// on disk wrong.
const documentVersion = 1

// identity returns a digest of everything that decides which servers are asked,
// and with which credentials.
func (o *Options) identity() string {
	parts := []any{documentVersion, o.Servers, o.From, o.Allow, outbound.TLS(o.TLS).ShortIdentity()}
	if o.SharePrivate {
		parts = append(parts, "share_private")
	}
	return outbound.Identity(parts...)
}

// usualTTL is how long a list of tools is fresh if the server does not say.
const usualTTL = 5 * time.Minute
