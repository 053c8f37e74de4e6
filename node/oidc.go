package node

import (
	"fmt"
	"path/filepath"

	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/node/config"
)

// newVerifier returns what checks the issuer's tokens, or nil if there is no
// issuer.
func (n *Node) newVerifier(cfg *config.Config) (*oidc.Verifier, error) {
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
