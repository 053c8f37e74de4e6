// Package a2a is the adapter for A2A agents. It reads the cards that agents
// publish about themselves. The operator names the agents, or catalogues that
// name them.
//
// A [Source] fetches one card per lookup. Which agents exist is decided by the
// configuration and by the catalogues, so an agent without a card is out of
// order, not absent. Catalogues are read again every Poll. Whatever a catalogue
// names is fetched under the rules of package allowlist, and whatever the operator
// names is fetched wherever it is.
package a2a

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const defaultPoll = 5 * time.Minute

// Options configure a Source. The fields with a YAML name are keys of the
// registry's configuration. The program sets the others.
type Options struct {
	Agents   []Agent          `yaml:"agents,omitempty"`
	Catalogs registry.Strings `yaml:"catalogs,omitempty"` // URLs of catalogues, or origins that publish one at a usual path
	Allow    registry.Strings `yaml:"allow,omitempty"`    // private origins that catalogues may name, as in "https://*.internal 10.0.0.0/8"
	TLS      TLS              `yaml:"tls,omitempty"`
	Poll     time.Duration    `yaml:"poll"` // how often catalogues are read; 0: 5m

	Name      string                                   `yaml:"-"` // of the registry, in errors
	Documents bool                                     `yaml:"-"` // keep the cards as the agents sent them
	Timeout   time.Duration                            `yaml:"-"` // of one lookup or list; 0: its context alone bounds it
	Logger    *slog.Logger                             `yaml:"-"` // nil: discard
	Trace     registry.Trace                           `yaml:"-"` // nil: off
	Inject    func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none
	Resolver  *net.Resolver                            `yaml:"-"` // of the hosts that catalogues name; nil: the system's
}

// Defaults returns the options of a registry without any configuration.
func Defaults() Options { return Options{Poll: defaultPoll} }

// An Agent is one that the operator names. In YAML it may be its URL alone.
type Agent struct {
	Name string `yaml:"name,omitempty"` // "": the host and port in the URL
	URL  string `yaml:"url"`            // of the agent, or of its card

	TokenFile string `yaml:"token_file,omitempty" json:",omitempty"` // has the bearer token, and is read for each request
	// Headers are sent with each request. ${env.NAME} and ${file./path} in a value
	// stand for secrets. It is a pointer, so that agents can be compared.
	Headers *map[string]string `yaml:"headers,omitempty" json:",omitempty"`
}

// refusedHeaders cannot be configured, because the client sets them itself or would
// not work with them.
var refusedHeaders = []string{"Accept-Encoding", "Connection", "Content-Length", "Host", "If-Modified-Since",
	"If-None-Match", "Range", "Transfer-Encoding"}

func (a *Agent) credentials() outbound.Credentials {
	c := outbound.Credentials{TokenFile: a.TokenFile}
	if a.Headers != nil {
		c.Headers = *a.Headers
	}
	return c
}

// UnmarshalYAML reads a URL, or an object with the keys of an agent.
func (a *Agent) UnmarshalYAML(unmarshal func(any) error) error {
	if unmarshal(&a.URL) == nil {
		return nil
	}
	type plain Agent // has no UnmarshalYAML
	return unmarshal((*plain)(a))
}

// TLS has the fields of fetch.TLS, but CAMode is "add" by default, because agents
// are often public. Cert, Key and ServerName apply to the URLs in Agents and
// Catalogs and to the origins in Allow, and not to others that catalogues name.
type TLS outbound.TLS

func (t TLS) load(logger *slog.Logger) (certs.Client, error) {
	return outbound.TLS(t).Load(outbound.CAAdd, logger)
}

func (o Options) withDefaults() Options {
	o.Name = cmp.Or(o.Name, "a2a")
	o.Poll = cmp.Or(o.Poll, defaultPoll)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Validate returns all mistakes at once. Each begins with its configuration
// key. Validate also reads the files that TLS names.
func (o Options) Validate() error {
	_, agentsErr := o.agents()
	_, catalogsErr := o.catalogs()
	_, allowErr := allowlist.ParseList("allow", o.Allow)
	_, tlsErr := o.TLS.load(nil)
	errs := []error{agentsErr, catalogsErr, allowErr, tlsErr}
	if len(o.Agents) == 0 && len(o.Catalogs) == 0 {
		errs = append(errs, errors.New("agents: missing; URLs of agents, or of catalogues in catalogs, expected"))
	}
	if o.Poll < 0 {
		errs = append(errs, fmt.Errorf("poll: %s is negative", o.Poll))
	}
	if o.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout: %s is negative", o.Timeout))
	}
	return errors.Join(errs...)
}

// agents returns the agents that the operator names, by their names.
func (o *Options) agents() (map[string]*agent, error) {
	agents := map[string]*agent{}
	at := map[string]int{}
	var errs []error
	for i, said := range o.Agents {
		u, err := parseURL(said.URL)
		if err == nil && u.RawQuery != "" && !strings.HasSuffix(u.Path, ".json") {
			err = fmt.Errorf("%q: a URL without a query expected", textfile.WithoutCredentials(said.URL))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("agents[%d]: %w", i, err))
			continue
		}
		name := cmp.Or(said.Name, strings.ToLower(u.Host))
		if err := registry.CheckName(name); err != nil {
			errs = append(errs, fmt.Errorf("agents[%d]: %w", i, err))
			continue
		}
		if first, taken := at[name]; taken {
			errs = append(errs, fmt.Errorf("agents[%d]: the name %q is taken by agents[%d]; {name: …, url: …} with another name expected", i, name, first))
			continue
		}
		for _, err := range said.credentials().Mistakes(refusedHeaders...) {
			errs = append(errs, fmt.Errorf("agents[%d].%w", i, err))
		}
		at[name] = i
		agents[name] = agentAt(name, u)
		agents[name].credentials = said.credentials()
	}
	return agents, errors.Join(errs...)
}

// catalogs returns, for each catalogue of the operator, the places where it may
// be.
func (o *Options) catalogs() ([][]place, error) {
	var all [][]place
	var errs []error
	for i, said := range o.Catalogs {
		u, err := parseURL(said)
		if err != nil {
			errs = append(errs, fmt.Errorf("catalogs[%d]: %w", i, err))
			continue
		}
		if strings.Trim(u.Path, "/") == "" {
			all = append(all, []place{{u.JoinPath("/.well-known/ai-catalog.json"), true}, {u.JoinPath("/.well-known/ard.json"), true}})
			continue
		}
		all = append(all, []place{{u, true}})
	}
	return all, errors.Join(errs...)
}

// parseURL reads a URL that the operator wrote.
func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case text == "":
		return nil, errors.New("url: missing; one like https://agent.example.com expected")
	case err != nil:
		// The error of url.Parse quotes the URL, which may contain a password.
		return nil, errors.New("not a URL; one like https://agent.example.com expected")
	case u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, fmt.Errorf("%q: a URL like https://agent.example.com expected", textfile.WithoutCredentials(text))
	case u.Fragment != "":
		return nil, fmt.Errorf("%q: a URL without # expected", textfile.WithoutCredentials(text))
	}
	return u, nil
}
