package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// These are the values of Options.Credentials.
const (
	CredentialsPass     = "pass"     // a request with a credential passes
	CredentialsSeparate = "separate" // each credential has entries of its own, on one node
	CredentialsPrivate  = "private"  // each has entries of its own, which any node serves to it; it implies Options.StorePrivate
)

const (
	defaultMaxUpload = 64 << 20
	defaultTimeout   = 30 * time.Second
)

// Options configure a mirror. The fields with a YAML name are keys of the registry's
// configuration, and the program sets the others. The methods with a pointer as
// receiver need valid options that have been through [Options.WithDefaults].
type Options struct {
	Addresses registry.Strings  `yaml:"address"`           // base URLs of the origin's equal servers, or a [Service]
	Balance   bool              `yaml:"balance,omitempty"` // requests go to all of Addresses, as they always do to the instances of a service
	Headers   map[string]string `yaml:"headers,omitempty"`
	Token     string            `yaml:"token,omitempty"`
	TokenFile string            `yaml:"token_file,omitempty"` // read before each request, so that it can be renewed
	TLS       outbound.TLS      `yaml:"tls,omitempty"`        // towards the origin
	Hosts     registry.Strings  `yaml:"hosts,omitempty"`      // base URLs to which the origin links or redirects

	PreserveHost bool `yaml:"preserve_host,omitempty"` // the origin gets the client's Host, which is then a hashed header
	// ContainerRegistry has the node do what a client of the OCI distribution API would: it fetches
	// tokens and follows redirects to any host, and believes a body that matches its digest.
	ContainerRegistry bool `yaml:"container_registry,omitempty"`
	// Website has the node do what applications expect of the reverse proxy between them and browsers.
	Website bool `yaml:"website,omitempty"`
	// FetchAsStranger keeps for an outage what a stranger gets of a web site, see [Options.HasStranger].
	FetchAsStranger bool `yaml:"fetch_as_stranger,omitempty"`

	StrangerAddress string `yaml:"stranger_address,omitempty"` // see [Options.AddressOfStranger]
	UnknownAddress  string `yaml:"unknown_address,omitempty"`  // see [Options.AddressOfUnknown]

	// A read goes to the origin without its cookies if none of them counts, see [Options.IgnoresCookies].
	IgnoreCookies  registry.Strings `yaml:"ignore_cookies,omitempty"`  // globs of the names that do not count
	SessionCookies registry.Strings `yaml:"session_cookies,omitempty"` // globs of the only ones that do; empty: all others

	Listen      string           `yaml:"listen"`
	ListenTLS   access.TLS       `yaml:"listen_tls,omitempty"`
	HTTP2       bool             `yaml:"http2,omitempty"`        // with TLS, clients may choose HTTP/2
	ServerNames registry.Strings `yaml:"server_names,omitempty"` // further hosts by which requests choose the mirror
	PurgeFrom   registry.Strings `yaml:"purge_from,omitempty"`   // addresses and networks whose PURGE needs no token

	// ErrorPage names a file that clients get in place of the node's own errors in an outage.
	ErrorPage string `yaml:"error_page,omitempty"`
	// ErrorHTML is the result of [Options.ReadErrorPage]. Only a mirror's port has it.
	ErrorHTML []byte `yaml:"-"`

	// Domains are served with HTTPS. Their certificates are that of ListenTLS, or else come by ACME.
	Domains        registry.Strings `yaml:"domains,omitempty"`
	ListenRedirect string           `yaml:"listen_redirect,omitempty"` // where their clients of HTTP are sent to HTTPS

	Vary          registry.Strings `yaml:"vary"`              // request headers whose values the name shows
	Forward       registry.Strings `yaml:"forward,omitempty"` // globs of those that are harmless, and so are no part of the name
	Credentials   string           `yaml:"credentials"`
	StorePrivate  bool             `yaml:"store_private,omitempty"`  // a private response belongs to the credential that has fetched it
	IgnorePrivate bool             `yaml:"ignore_private,omitempty"` // all clients without a credential are one user to the origin
	RequireToken  bool             `yaml:"require_token,omitempty"`  // clients need one of the node's tokens
	Strict        bool             `yaml:"strict,omitempty"`         // follow RFC 9111 also during an outage
	MaxBody       registry.Size    `yaml:"max_body,omitempty"`       // larger responses are not stored; 0: the disk sets the limit
	MaxUpload     registry.Size    `yaml:"max_upload"`
	Rules         []Rule           `yaml:"rules,omitempty"`

	// IdentityHeaders have a JWT whose user is a part of the name, see [Options.WithIdentities].
	IdentityHeaders registry.Strings `yaml:"identity_headers,omitempty"`

	// Contents have the key `content` of Rules. WithDefaults moves it here.
	Contents []ContentRule `yaml:"-"`
	// Address is the first of Addresses, and stands for the origin. WithDefaults sets it, unless they are empty.
	Address string `yaml:"-"`
	// Service is what Addresses names, or nil. WithDefaults sets it, and Address is then its Base.
	Service *Service `yaml:"-"`
	// Directory is needed to ask a Service.
	Directory *Directory `yaml:"-"`
	// Provenance is a digest of whom the mirror asks, and as who. Each record has that
	// of its fetch. WithDefaults computes it, unless a leaf has set its parent's.
	Provenance string `yaml:"-"`
	// Earlier has the provenances that the same origin has had with other first addresses.
	Earlier []string `yaml:"-"`
	// Guarded is set on a leaf whose parent has [Options.OwnCredential].
	Guarded bool `yaml:"-"`
	// ParentAuthenticates is, on a leaf, [Options.Authenticates] of its parent.
	ParentAuthenticates bool `yaml:"-"`
	// ParentSeparates is set on a leaf whose parent has [CredentialsSeparate].
	ParentSeparates bool `yaml:"-"`
	// Replaced has the canonical names in Headers. WithDefaults computes it, unless a leaf
	// has set its parent's.
	Replaced []string `yaml:"-"`
	// ParentLinks are, on a leaf, the [Options.Links] of its parent.
	ParentLinks []Link `yaml:"-"`
	// ParentAddress is, on a leaf, the Address of its parent.
	ParentAddress string `yaml:"-"`
	// Former names requests as release 0.4 does. That is how the entries that it has stored are found.
	Former bool `yaml:"-"`
	// Signer completes the names of requests with a credential. Only a mirror's port has one.
	Signer *Signer `yaml:"-"`

	// Auth is the section `auth`, a login.Options, or nil. Only package upstream depends on its libraries.
	Auth interface{ Identity(of string) string } `yaml:"-"`
	// StaleWhileRevalidate counts in place of the origin's directive. nil: that counts.
	StaleWhileRevalidate *time.Duration `yaml:"-"`

	Name    string                                   `yaml:"-"` // of the registry
	Timeout time.Duration                            `yaml:"-"` // how long the origin may take for the head of a response
	Logger  *slog.Logger                             `yaml:"-"` // nil: discard
	Trace   registry.Trace                           `yaml:"-"` // nil: off
	Inject  func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none
}

// Defaults returns the options of a configuration that sets no key.
func Defaults() Options {
	return Options{Vary: registry.Strings{"Accept"}, Credentials: CredentialsPass, MaxUpload: defaultMaxUpload}
}

// WithDefaults returns a copy in which nothing is left open, and whose names of
// headers are canonical. An empty Vary stays empty.
func (o Options) WithDefaults() Options {
	o.Name = cmp.Or(o.Name, "http")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	o.Credentials = cmp.Or(o.Credentials, CredentialsPass)
	o.StorePrivate = o.StorePrivate || o.Credentials == CredentialsPrivate
	o.MaxUpload = cmp.Or(o.MaxUpload, defaultMaxUpload)
	if o.Service = nil; len(o.Addresses) == 1 && IsService(o.Addresses[0]) {
		o.Service, _ = ParseService(o.Addresses[0]) // Validate reports the error
	}
	o.Address = o.Servers()[0]
	o.completeDomains()
	if rules, contents := SplitRules(o.Rules); contents != nil {
		o.Rules, o.Contents = rules, contents
	}
	o.Vary, o.Forward, o.IdentityHeaders = canonical(o.Vary), canonical(o.Forward), canonical(o.IdentityHeaders)
	if len(o.Headers) > 0 {
		o.Replaced = canonical(slices.Collect(maps.Keys(o.Headers)))
	}
	if o.Provenance == "" {
		o.Provenance = o.provenanceAt(o.Address)
	}
	return o
}

// Servers returns Address and then the origin's other base URLs, without a slash at their ends.
func (o *Options) Servers() []string {
	if o.Service != nil {
		return []string{o.Service.Base}
	}
	servers := slices.Clone(o.Addresses)
	if len(servers) == 0 {
		servers = []string{o.Address}
	}
	for i := range servers {
		servers[i] = strings.TrimRight(servers[i], "/")
	}
	return servers
}

// Origin returns the origin as the operator has named it.
func (o *Options) Origin() string {
	if o.Service != nil {
		return o.Addresses[0]
	}
	return o.Address
}

func (o Options) formerly() *Options {
	o.Former = true
	return &o
}

func canonical(names []string) (out []string) {
	for _, name := range names {
		out = append(out, http.CanonicalHeaderKey(name))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Outbound returns the keys that the node adds to each request to the origin.
func (o *Options) Outbound() outbound.Credentials {
	return outbound.Credentials{TokenFile: o.TokenFile, Headers: o.Headers}
}

// OwnCredential reports whether the node logs in to the origin for all clients, which
// RequireToken says of a login by address.
// A client's Authorization is then meant for the node, and never reaches the origin.
func (o *Options) OwnCredential() bool {
	return o.Credentials != CredentialsSeparate && (o.hasSecretHeader() || o.DemandsToken())
}

func (o *Options) hasSecretHeader() bool {
	for name, value := range o.Headers {
		name = http.CanonicalHeaderKey(name)
		if IsCredential(name) || outbound.IsSecretName(name) || name != "Host" && strings.Contains(value, "${") {
			return true
		}
	}
	return false
}

// DemandsToken reports whether clients need a token even on a node that has none.
func (o *Options) DemandsToken() bool {
	return o.Token != "" || o.TokenFile != "" || o.Auth != nil || o.Guarded || o.RequireToken || o.logsInByCertificate()
}

// logsInByCertificate reports whether the node's client certificate is its login. With CredentialsSeparate, the
// operator says that the origin judges each client's own credential, as beside a secret header.
func (o *Options) logsInByCertificate() bool {
	return o.TLS.Cert != "" && o.Credentials != CredentialsSeparate && !o.ParentSeparates
}

// configured returns the value that the key `headers` gives to a header.
func (o *Options) configured(header string) (string, bool) {
	for name, value := range o.Headers {
		if strings.EqualFold(name, header) {
			return value, true
		}
	}
	return "", false
}

// Validate returns all mistakes at once. Each begins with its configuration key.
// Validate also reads the files that the options name for the origin.
func (o Options) Validate() error {
	rules := o.Rules // with the numbers that they have in the file
	o = o.WithDefaults()
	_, tlsErr := o.TLS.Load(outbound.CAReplace, nil)
	errs := []error{o.checkAddresses(), o.checkHosts(), o.checkListener(), o.checkServerNames(), o.checkDomains(), tlsErr, o.checkCredentials(), o.checkCookies(), o.checkRules(rules)}
	errs = append(errs, o.Outbound().Mistakes(slices.Concat(outbound.HopByHop(), setByMirror)...)...)
	for _, name := range o.Vary {
		errs = append(errs, o.checkHeader("vary", name))
	}
	for _, name := range o.Forward {
		errs = append(errs, o.checkHeader("forward", name))
	}
	errs = append(errs, o.checkIdentityHeaders(), o.checkStandIns())
	if _, fixed := o.configured("Host"); fixed && o.PreserveHost {
		errs = append(errs, errors.New("preserve_host: it sends the client's Host, and headers would replace that; no Host in headers expected, or preserve_host: false, since a profile may turn it on"))
	}
	if o.ContainerRegistry && slices.ContainsFunc(o.Addresses, func(a string) bool { return strings.HasSuffix(strings.TrimRight(a, "/"), "/v2") }) {
		errs = append(errs, errors.New("address: the clients of a container registry add /v2 themselves; the URL without it expected"))
	}
	if _, err := o.ReadErrorPage(); err != nil {
		errs = append(errs, err)
	}
	if o.MaxBody < 0 {
		errs = append(errs, fmt.Errorf("max_body: %d is negative", o.MaxBody))
	}
	if o.MaxUpload < 0 {
		errs = append(errs, fmt.Errorf("max_upload: %d is negative", o.MaxUpload))
	}
	if o.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout: %s is negative", o.Timeout))
	}
	return errors.Join(errs...)
}

func (o *Options) checkAddresses() error {
	if len(o.Addresses) == 1 && IsService(o.Addresses[0]) {
		if _, err := ParseService(o.Addresses[0]); err != nil {
			return fmt.Errorf("address: %w", err)
		}
	}
	var errs []error
	addresses := o.Servers()
	for i, address := range addresses {
		key := "address"
		if len(addresses) > 1 {
			key = fmt.Sprintf("address[%d]", i)
		}
		switch {
		case address == "":
			errs = append(errs, fmt.Errorf("%s: missing; the origin's base URL expected, like https://api.example", key))
		case IsService(address):
			errs = append(errs, fmt.Errorf("%s: a service stands alone; either one service or a list of URLs expected", key))
		case slices.Contains(addresses[:i], address):
			errs = append(errs, fmt.Errorf("%s: it is in the list already; another server of the origin expected", key))
		default:
			errs = append(errs, checkBaseURL(key, address))
		}
	}
	return errors.Join(errs...)
}

func checkBaseURL(key, address string) error {
	u, err := url.Parse(address)
	shown := textfile.WithoutCredentials(textfile.WithoutLogin(address))
	switch {
	case err != nil: // it quotes the URL, which may contain a password
		return fmt.Errorf("%s: not a URL; one like https://api.example expected", key)
	case u.Scheme != "http" && u.Scheme != "https":
		other := map[string]string{"address": ", or service://NAME for a service of a registry"}[key]
		return fmt.Errorf("%s: %q: scheme http:// or https:// expected%s", key, shown, other)
	case u.Hostname() == "":
		return fmt.Errorf("%s: %q has no host", key, shown)
	case u.User != nil:
		return fmt.Errorf(`%s: it has a user; put the login into headers, as in {Authorization: "Basic ${env.LOGIN}"}`, key)
	case u.RawQuery != "" || u.ForceQuery || strings.Contains(address, "#"):
		return fmt.Errorf("%s: a base URL without query and fragment expected", key)
	case CheckTarget(u.EscapedPath()+"/") != nil:
		return fmt.Errorf("%s: %q: a path without . and .. expected", key, shown)
	}
	return nil
}

func checkListenAddress(key, address, example string) error {
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	switch {
	case address == "":
		return fmt.Errorf("%s: missing; a mirror needs a port, like %s", key, example)
	case err != nil:
		return fmt.Errorf("%s: %q: host:port expected, like %s", key, address, example)
	}
	return nil
}

// IsBackend reports whether the mirror has no port. Only the handlers that were granted it reach it then.
func (o *Options) IsBackend() bool {
	return o.Listen == "" && o.ListenTLS == access.TLS{} && len(o.ServerNames) == 0 && !o.HTTP2
}

func (o *Options) checkListener() error {
	var errs []error
	if !o.IsBackend() {
		errs = append(errs, checkListenAddress("listen", o.Listen, "127.0.0.1:8081"))
	}
	if t := o.ListenTLS; t != (access.TLS{}) && (t.Cert == "" || t.Key == "") {
		errs = append(errs, errors.New("listen_tls: both cert and key expected"))
	}
	return errors.Join(append(errs, o.checkPurgeFrom())...)
}

func (o *Options) checkCredentials() error {
	_, authorization := o.configured("Authorization")
	_, cookie := o.configured("Cookie")
	switch {
	case !slices.Contains([]string{CredentialsPass, CredentialsSeparate, CredentialsPrivate}, o.Credentials):
		// The value is not quoted, because the key invites a password.
		return fmt.Errorf("credentials: %s, %s or %s expected; the node's own credential belongs in token_file or headers",
			CredentialsPass, CredentialsPrivate, CredentialsSeparate)
	case o.Credentials == CredentialsSeparate && o.RequireToken:
		return errors.New("credentials: separate sends each client's Authorization to the origin, and require_token takes it for the node; one of them expected")
	case o.Credentials == CredentialsSeparate && (o.DemandsToken() || authorization || cookie):
		return errors.New("credentials: separate sends each client's own credential, and token_file or headers would replace it; one of them expected")
	case o.Token != "" && authorization:
		return errors.New("headers: Authorization is given beside token; one of them expected")
	case o.Auth != nil && (o.Token != "" || o.TokenFile != "" || authorization):
		return errors.New("auth: it sets Authorization, and so do token, token_file or headers; one of them expected")
	case o.Auth != nil && o.ContainerRegistry:
		return errors.New("auth: a container registry has a realm of its own; its login in headers or token_file expected")
	case o.Token != "":
		return outbound.Token("token", o.Token, o.TokenFile).Check()
	}
	return nil
}

// setByMirror are the request headers that decide which part or which form of a
// response comes. The mirror needs the whole one, in the form that it stores.
var setByMirror = []string{"Accept-Encoding", "Content-Length", "Expect", "If-Match", "If-Modified-Since", "If-None-Match",
	"If-Range", "If-Unmodified-Since", "Range"}

// rerouting are the request headers for which many servers answer another request
// or write other links, without saying so in Vary.
var rerouting = []string{"Forwarded", "X-Forwarded-Host", "X-Forwarded-Prefix", "X-Forwarded-Proto", "X-Http-Method-Override",
	"X-Original-Url", "X-Rewrite-Url"}

// checkHeader returns the mistake in a member of `vary` or `forward`.
func (o *Options) checkHeader(key, name string) error {
	_, configured := o.configured(name)
	why, literal := "", name
	if key == "forward" {
		literal = strings.ReplaceAll(name, "*", "")
	}
	switch {
	case name == "" || strings.ContainsFunc(literal, func(r rune) bool { return r > 'z' || !isUnreserved(byte(r)) }):
		return fmt.Errorf("%s: %q: the name of a header expected, like Accept-Language", key, name)
	case IsCredential(name):
		why = "is a credential; use `credentials: private` to keep entries for each"
	case IsHopByHop(name):
		why = "concerns one connection, and never reaches the origin"
	case name == "Host":
		why = "is that of address; set another one in headers, or set preserve_host"
	case slices.Contains(setByMirror, name):
		why = "is handled by the mirror itself; leave it out"
	case outbound.IsSecretName(name) && key == "vary":
		why = "looks like a secret, and operators see the names of entries; leave it out and use `credentials: private`, or put the node's own key into headers"
	case outbound.IsSecretName(name):
		why = "looks like a secret, and all clients would get the response to it; leave it out and use `credentials: private`, or put the node's own key into headers"
	case configured:
		why = "is in headers too, which replaces the client's value; one of them expected"
	case key == "forward" && slices.Contains(o.Vary, name):
		why = "is in vary too, which sends it already; one of them expected"
	case key == "forward" && slices.Contains(rerouting, name):
		why = "would let one client shape the response that all get; leave it out, or put it into vary or headers"
	default:
		return nil
	}
	return fmt.Errorf("%s: %s %s", key, name, why)
}
