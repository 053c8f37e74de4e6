package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/oidc"
)

// oidcOptions are the section `oidc` of the configuration.
type oidcOptions struct {
	oidc.Options `yaml:",inline"`
	Ports        []string `yaml:"ports"` // which accept the issuer's tokens
	httpd.Claims `yaml:",inline"`
}

// These are the ports in oidcOptions, by the names of their sections.
const (
	portHTTP  = "http"
	portAdmin = "admin"
)

func defaultOIDC() oidcOptions {
	return oidcOptions{Options: oidc.Defaults(), Ports: []string{portHTTP, portAdmin}, Claims: httpd.ClaimsDefaults()}
}

// Validate returns all mistakes at once.
func (o oidcOptions) Validate() error {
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
func (o *oidcOptions) claimsOn(port string) *httpd.Claims {
	if o.Issuer == "" || !slices.Contains(o.Ports, port) {
		return nil
	}
	return &o.Claims
}

// newVerifier returns what checks the issuer's tokens, or nil if there is no
// issuer.
func (n *Node) newVerifier(cfg *Config) (*oidc.Verifier, error) {
	o := cfg.OIDC.Options
	if o.Issuer == "" {
		return nil, nil //nolint:nilnil // there is none
	}
	if o.Logger = n.log; cfg.Node.DataDir != "" {
		o.File = filepath.Join(cfg.Node.DataDir, "oidc", "keys.json")
	}
	o.Withdrawn = func() { n.server.KeysWithdrawn() } // the server is made before the verifier is opened
	v, err := oidc.New(o)
	if err != nil {
		return nil, fmt.Errorf("oidc: %w", err)
	}
	return v, nil
}
