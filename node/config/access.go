package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	httpd "github.com/edgecache/edgecache/http"
	face "github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

// OIDCOptions are the section `oidc` of the configuration.
type OIDCOptions struct {
	oidc.Options `yaml:",inline"`
	Ports        []string `yaml:"ports"` // which accept the issuer's tokens
	httpd.Claims `yaml:",inline"`
}

// These are the ports in OIDCOptions, by the names of their sections.
const (
	portHTTP  = "http"
	portAdmin = "admin"
)

func defaultOIDC() OIDCOptions {
	return OIDCOptions{Options: oidc.Defaults(), Ports: []string{portHTTP, portAdmin}, Claims: httpd.ClaimsDefaults()}
}

// Validate returns all mistakes at once.
func (o OIDCOptions) Validate() error {
	errs := []error{o.Options.Validate(), o.Claims.Validate()}
	for i, name := range o.Ports {
		if name != portHTTP && name != portAdmin {
			errs = append(errs, fmt.Errorf("ports[%d]: %q: %s or %s expected", i, name, portHTTP, portAdmin))
		}
	}
	switch {
	case o.Issuer == "" && len(o.Roles) > 0:
		errs = append(errs, errors.New("issuer: empty; roles need the issuer of their tokens"))
	case o.Issuer != "" && len(o.Roles) == 0:
		errs = append(errs, errors.New("roles: empty; without a role, no token of the issuer allows anything"))
	case o.Issuer != "" && len(o.Ports) == 0:
		errs = append(errs, fmt.Errorf("ports: empty; %s or %s expected", portHTTP, portAdmin))
	}
	return errors.Join(errs...)
}

// claimsOn returns what the issuer's tokens allow on a port, or nil if it does not
// accept them.
func (o *OIDCOptions) claimsOn(port string) *httpd.Claims {
	if o.Issuer == "" || !slices.Contains(o.Ports, port) {
		return nil
	}
	return &o.Claims
}

// CheckToken returns an error if a new token has the name of another one, or names
// a registry that does not exist.
func (c *Config) CheckToken(t httpd.Token) error {
	if slices.ContainsFunc(slices.Concat(c.HTTP.Tokens, c.Admin.Tokens), func(other httpd.Token) bool { return other.Name == t.Name }) {
		return fmt.Errorf("the node has a token %s already; choose another name, or remove that token first", t.Name)
	}
	m := strictyaml.NewMistakes("", nil)
	c.validateNames(m, "--registry", t.Registries)
	c.validateReads(m, "--read", t.Read)
	return m.Err()
}

// validateNames checks that the registries exist. A leaf does not know them yet.
func (c *Config) validateNames(m *strictyaml.Mistakes, key string, names []string) {
	for _, name := range names {
		if !c.IsLeaf() && !slices.ContainsFunc(c.AllRegistries(), func(r Registry) bool { return r.Name == name }) {
			m.Add(key, "there is no registry %q", name)
		}
	}
}

// validateReads checks that there is a registry for each rule.
func (c *Config) validateReads(m *strictyaml.Mistakes, key string, rules []string) {
	for _, rule := range rules {
		may, err := registry.ParseReads([]string{rule})
		if err == nil && !c.IsLeaf() && !slices.ContainsFunc(c.AllRegistries(), func(r Registry) bool {
			return may.ReachIn(r.Kind, r.Name)
		}) {
			hint := ""
			if i := slices.IndexFunc(c.Registries, func(r Registry) bool { return r.Type == "http" && may.Reach(r.Name) }); i >= 0 {
				hint = fmt.Sprintf("; a rule counts for a mirror only if it spells out the name, as in %s", c.Registries[i].Name)
			}
			m.Add(key, "%q: there is no such registry%s", rule, hint)
		}
	}
}

// writeWarnings say who can write values although the operator may not mean that.
func (c *Config) writeWarnings() (warnings []string) {
	for i := range c.Registries {
		r := &c.Registries[i]
		if o, ok := r.Options.(*redis.Options); !ok || !o.Write {
			continue
		}
		if c.openToAll() {
			warnings = append(warnings, fmt.Sprintf("registry %s: write: whoever reaches %s can set and delete its values; "+
				"set http.tokens, or listen on the loopback", r.Name, c.HTTP.Listen))
		}
		if c.Consul.Proxy == face.ProxyOff {
			continue
		}
		for _, t := range c.HTTP.Tokens {
			if slices.Contains(t.Scopes, "write") && len(t.Registries)+len(t.Read) == 0 {
				warnings = append(warnings, fmt.Sprintf("registry %s: write: token %s may write to it as well as to Consul; "+
					"set the token's registries to say which is meant", r.Name, t.Name))
			}
		}
	}
	return warnings
}

// MissingWriter returns a note if the node could pass writes on, and no token of the data port
// may write. That may be meant, so it is no warning.
func (c *Config) MissingWriter() (notes []string) {
	writes := func(t httpd.Token) bool {
		return slices.Contains(t.Scopes, "write") || slices.Contains(t.Scopes, "admin")
	}
	if len(c.HTTP.Tokens) == 0 || c.OIDC.Issuer != "" || slices.ContainsFunc(c.HTTP.Tokens, writes) {
		return nil
	}
	proxied, _ := c.ProxiedConsul() // validation reports the error
	for i := range c.Registries {
		r := &c.Registries[i]
		if o, ok := r.Options.(*redis.Options); ok && o.Write || r == proxied {
			notes = append(notes, fmt.Sprintf("registry %[1]s: none of http.tokens may write to it; to add one, run "+
				"edgecache token new NAME --scope read --scope write --registry %[1]s", r.Name))
		}
	}
	return notes
}

// openToAll reports whether other machines can use the data port without credentials.
func (c *Config) openToAll() bool {
	return offLoopback(c.HTTP.Listen) && c.HTTP.TLS.ClientCA == "" && !c.HTTP.Guarded()
}

// offLoopback reports whether other machines may reach a listen address.
func offLoopback(listen string) bool {
	host, _, _ := net.SplitHostPort(listen) // validation has checked the address
	at, err := netip.ParseAddr(host)
	return host != "localhost" && (err != nil || !at.IsLoopback())
}
