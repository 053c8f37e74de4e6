package main

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/textfile"
)

// readFlags checks --output, and reads the token that the user has given.
func (g *globals) readFlags(cmd *cobra.Command) error {
	if !slices.Contains(outputs, g.output) {
		return term.Usage(cmd, fmt.Errorf("--output %s: table or json expected", g.output))
	}
	g.token, g.tokenFrom = config.WithoutCR(os.Getenv("EDGECACHE_TOKEN")), "EDGECACHE_TOKEN"
	if g.tokenFile != "" {
		token, err := textfile.ReadSecret(g.tokenFile)
		if err != nil {
			return fmt.Errorf("--token-file: %w", err)
		}
		g.token, g.tokenFrom = token, "--token-file"
	}
	return nil
}

// resolve completes the client flags from the environment and from files.
func (g *globals) resolve(cmd *cobra.Command) error {
	if err := g.readFlags(cmd); err != nil {
		return err
	}
	if g.config != "" { // it wins over EDGECACHE_ADDR, which may be left over from another node
		cfg, err := config.Source{File: g.config, Environ: os.Environ()}.Peek()
		if err != nil {
			return err
		}
		if err := errors.Join(g.useCredentials(cfg), g.useAddress(cfg)); err != nil {
			return err
		}
	}
	g.address = strings.TrimRight(cmp.Or(g.address, config.WithoutCR(os.Getenv("EDGECACHE_ADDR"))), "/")
	if g.address == "" {
		g.address = g.spokenScheme(defaultHost) + "://" + defaultHost
	}
	if !strings.Contains(g.address, "://") {
		g.address = g.scheme(g.address) + "://" + g.address
	}
	return nil
}

// spokenScheme returns https if there is a CA and a port of this machine speaks
// TLS. The port is asked, because scripts give --ca to nodes without TLS too.
func (g *globals) spokenScheme(host string) string {
	if g.ca != "" && speaksTLS("http://"+host) {
		return "https"
	}
	return "http"
}

// useCredentials takes the CA and the token from a configuration, unless the user
// has given them.
func (g *globals) useCredentials(cfg *config.Config) (err error) {
	g.ca = cmp.Or(g.ca, cfg.CLI.CA)
	if cfg.CLI.TokenFile == "" {
		return nil
	}
	if g.token != "" {
		g.tokenFrom += ", which wins over cli.token_file"
		return nil
	}
	g.tokenFrom = "cli.token_file"
	if g.token, err = textfile.ReadSecret(cfg.CLI.TokenFile); err != nil {
		return fmt.Errorf("cli.token_file: %w; run the command as a user who may read the file, or give --token-file", err)
	}
	return nil
}

// useAddress takes the address from a configuration, unless the user has given one.
func (g *globals) useAddress(cfg *config.Config) error {
	cert := cfg.Admin.TLS.Cert
	own := g.address == "" && cfg.CLI.Address == ""
	if own && reachableListener(cfg.Admin.Listen) == "" {
		return fmt.Errorf("admin.listen: %q does not tell the port of the node; give --address", cfg.Admin.Listen)
	}
	g.address = cmp.Or(g.address, cfg.CLI.Address, listenerURL(cfg))
	if own {
		g.tls = recognise(cert, g.ca)
	} else if cert != "" && !strings.Contains(g.address, "://") {
		g.address = "https://" + g.address
	}
	return nil
}

// listenerURL returns the URL of the admin port of a node on this machine.
func listenerURL(cfg *config.Config) string {
	if cfg.Admin.TLS.Cert != "" {
		return "https://" + reachableListener(cfg.Admin.Listen)
	}
	return "http://" + reachableListener(cfg.Admin.Listen)
}

// reachableListener returns the address at which this machine reaches one of its
// own listeners, or "" if the system chooses the port.
func reachableListener(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil || port == "0" {
		return ""
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}

// recognise returns how a client recognises the node whose certificate is in a
// file, at an address that the certificate may not name. With a CA, the node must
// have a name of that certificate, and otherwise the certificate itself. It returns
// nil if the file cannot be read.
func recognise(cert, ca string) *tls.Config {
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

// tlsConfig returns what a client that is not made by [globals.connect] needs to
// trust the node; nil: Go's defaults.
func (g *globals) tlsConfig() (*tls.Config, error) {
	if g.ca == "" {
		return g.tls, nil
	}
	pool, err := textfile.ReadAuthorities(g.ca)
	if err != nil {
		return nil, fmt.Errorf("--ca: %w", err)
	}
	config := cmp.Or(g.tls.Clone(), &tls.Config{})
	config.RootCAs = pool
	return config, nil
}
