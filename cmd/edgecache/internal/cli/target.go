package cli

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/node/config"
)

// ReadFlags checks --output, and reads the token that the user has given.
func (g *Globals) ReadFlags(cmd *cobra.Command) error {
	if !slices.Contains(Outputs, g.Output) {
		return term.Usage(cmd, fmt.Errorf("--output %s: table or json expected", g.Output))
	}
	g.Token, g.tokenFrom = config.WithoutCR(os.Getenv("EDGECACHE_TOKEN")), "EDGECACHE_TOKEN"
	if g.TokenFile != "" {
		token, err := textfile.ReadSecret(g.TokenFile)
		if err != nil {
			return fmt.Errorf("--token-file: %w", err)
		}
		g.Token, g.tokenFrom = token, "--token-file"
	}
	return nil
}

// Resolve completes the client flags from the environment and from files.
func (g *Globals) Resolve(cmd *cobra.Command) error {
	if err := g.ReadFlags(cmd); err != nil {
		return err
	}
	if g.Config != "" { // it wins over EDGECACHE_ADDR, which may be left over from another node
		cfg, err := config.Source{File: g.Config, Environ: os.Environ()}.Peek()
		if err != nil {
			return err
		}
		if err := errors.Join(g.UseCredentials(cfg), g.UseAddress(cfg)); err != nil {
			return err
		}
	}
	g.Address = strings.TrimRight(cmp.Or(g.Address, config.WithoutCR(os.Getenv("EDGECACHE_ADDR"))), "/")
	if g.Address == "" {
		g.Address = g.spokenScheme(defaultHost) + "://" + defaultHost
	}
	if !strings.Contains(g.Address, "://") {
		g.Address = g.Scheme(g.Address) + "://" + g.Address
	}
	return nil
}

// spokenScheme returns https if there is a CA and a port of this machine speaks
// TLS. The port is asked, because scripts give --ca to nodes without TLS too.
func (g *Globals) spokenScheme(host string) string {
	if g.CA != "" && speaksTLS("http://"+host) {
		return "https"
	}
	return "http"
}

// UseCredentials takes the CA and the token from a configuration, unless the user
// has given them.
func (g *Globals) UseCredentials(cfg *config.Config) (err error) {
	g.CA = cmp.Or(g.CA, cfg.CLI.CA)
	if cfg.CLI.TokenFile == "" {
		return nil
	}
	if g.Token != "" {
		g.tokenFrom += ", which wins over cli.token_file"
		return nil
	}
	g.tokenFrom = "cli.token_file"
	if g.Token, err = textfile.ReadSecret(cfg.CLI.TokenFile); err != nil {
		return fmt.Errorf("cli.token_file: %w; run the command as a user who may read the file, or give --token-file", err)
	}
	return nil
}

// UseAddress takes the address from a configuration, unless the user has given one.
func (g *Globals) UseAddress(cfg *config.Config) error {
	cert := cfg.Admin.TLS.Cert
	own := g.Address == "" && cfg.CLI.Address == ""
	if own && ReachableListener(cfg.Admin.Listen) == "" {
		return fmt.Errorf("admin.listen: %q does not tell the port of the node; give --address", cfg.Admin.Listen)
	}
	g.Address = cmp.Or(g.Address, cfg.CLI.Address, ListenerURL(cfg))
	if own {
		g.TLS = Recognise(cert, g.CA)
	} else if cert != "" && !strings.Contains(g.Address, "://") {
		g.Address = "https://" + g.Address
	}
	return nil
}

// ListenerURL returns the URL of the admin port of a node on this machine.
func ListenerURL(cfg *config.Config) string {
	if cfg.Admin.TLS.Cert != "" {
		return "https://" + ReachableListener(cfg.Admin.Listen)
	}
	return "http://" + ReachableListener(cfg.Admin.Listen)
}

// ReachableListener returns the address at which this machine reaches one of its
// own listeners, or "" if the system chooses the port.
func ReachableListener(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil || port == "0" {
		return ""
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}

// Recognise returns how a client recognises the node whose certificate is in a
// file, at an address that the certificate may not name. With a CA, the node must
// have a name of that certificate, and otherwise the certificate itself. It returns
// nil if the file cannot be read.
func Recognise(cert, ca string) *tls.Config {
	leaf, err := certs.ReadLeaf(cert)
	switch {
	case err != nil:
		return nil
	case time.Now().After(leaf.NotAfter): // no CA vouches for it, and the node must still be able to say what is wrong
	case ca != "" && len(leaf.DNSNames) > 0:
		return &tls.Config{ServerName: strings.Replace(leaf.DNSNames[0], "*", "node", 1)}
	case ca != "" && len(leaf.IPAddresses) > 0:
		return &tls.Config{ServerName: leaf.IPAddresses[0].String()}
	}
	return &tls.Config{
		InsecureSkipVerify: true, // instead of names and authorities, the certificate itself is compared
		VerifyConnection: func(s tls.ConnectionState) error {
			if !s.PeerCertificates[0].Equal(leaf) {
				return errors.New("another certificate than that of admin.tls.cert")
			}
			return nil
		},
	}
}

// TLSConfig returns what a client that is not made by [globals.connect] needs to
// trust the node; nil: Go's defaults.
func (g *Globals) TLSConfig() (*tls.Config, error) {
	if g.CA == "" {
		return g.TLS, nil
	}
	pool, err := textfile.ReadAuthorities(g.CA)
	if err != nil {
		return nil, fmt.Errorf("--ca: %w", err)
	}
	config := cmp.Or(g.TLS.Clone(), &tls.Config{})
	config.RootCAs = pool
	return config, nil
}

// DefaultDir is where init writes the folders of a cluster.
const DefaultDir = "cluster"

// InitDir returns the directory in which init has written a cluster, or "".
func (g *Globals) InitDir(given string) (string, error) {
	if given != "" && !setup.HasCluster(given) {
		return "", fmt.Errorf("--dir %s: the directory in which `edgecache init HOST…` wrote the members expected", given)
	}
	dirs := []string{given, filepath.Join(filepath.Dir(g.Config), ".."), DefaultDir}
	for _, dir := range dirs {
		if dir != "" && setup.HasCluster(dir) {
			return dir, nil
		}
	}
	return "", nil
}
