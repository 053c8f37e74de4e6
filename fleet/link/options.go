package link

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// ParentOptions are the section `parent`, which makes a node a leaf.
type ParentOptions struct {
	Address    []string          `yaml:"address"` // host or host:port; a host is looked up at each try, and may have several addresses
	TokenFile  string            `yaml:"token_file"`
	CA         string            `yaml:"ca"`          // "": the system's authorities, and no check on the loopback
	ServerName string            `yaml:"server_name"` // expected in the certificate; "": the host of the address
	Proxy      string            `yaml:"proxy"`       // a URL, environment or off; "": the environment's, and also the direct way
	ProxyFile  string            `yaml:"proxy_file"`
	Unsynced   registry.Unsynced `yaml:"unsynced"`
	Warm       string            `yaml:"warm"`     // WarmAll or WarmNone
	Insecure   bool              `yaml:"insecure"` // do not check the parent's certificate
}

// These say how much a leaf keeps of what its parent keeps warm.
const WarmAll, WarmNone = "all", "none"

// LeavesOptions are the section `leaves`, which is about a node as a parent.
type LeavesOptions struct {
	Listen   string   `yaml:"listen"` // only on a leaf, since members use gossip.peer_listen
	TLS      TLS      `yaml:"tls"`
	Tokens   []string `yaml:"tokens"`    // the names of those that leaves may use; none: [LeafToken]
	Max      int      `yaml:"max"`       // 0: the node takes no leaves
	PerToken int      `yaml:"per_token"` // 0: only Max counts
	Insecure bool     `yaml:"insecure"`  // take leaves off the loopback although there are no tokens

	OptionalFilters []string `yaml:"optional_filters"` // globs of the filters without which leaves may answer
}

// LeafToken is the name that edgecache init gives to the token of leaves.
const LeafToken = "leaf"

// Admits reports whether leaves may use the token with this name. A leaf bypasses the filters, the
// client certificates and any proxy of the data port, so a token for clients does not do.
func (o LeavesOptions) Admits(token string) bool {
	return slices.Contains(o.Tokens, token) || len(o.Tokens) == 0 && token == LeafToken
}

// TLS names the PEM files of the certificate that a parent shows to leaves.
type TLS struct {
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
}

func ParentDefaults() ParentOptions {
	return ParentOptions{Unsynced: registry.UnsyncedServeStale, Warm: WarmAll}
}

func LeavesDefaults() LeavesOptions { return LeavesOptions{Max: 4096} }

// Validate returns all mistakes at once. Each begins with its key.
func (o ParentOptions) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(o.Address) == 0 {
		bad("address: empty; the gossip.peer_listen of one or more members expected, for example [core-1:7402]")
	}
	for i, address := range o.Address {
		if host, port, err := net.SplitHostPort(WithPort(address)); err != nil || host == "" || !isPort(port) || strings.ContainsAny(host, "/@ ") {
			bad("address[%d]: %q: a host or host:port expected, for example core-1:7402", i, textfile.WithoutCredentials(address))
		}
	}
	if _, err := o.token(); err != nil {
		errs = append(errs, err)
	}
	if _, err := o.authorities(nil); err != nil {
		errs = append(errs, err)
	}
	if _, _, err := o.proxy(); err != nil {
		errs = append(errs, err)
	}
	if o.Insecure && (o.CA != "" || o.ServerName != "") {
		bad("insecure: it turns off the check that ca and server_name are for; remove one or the other")
	}
	if o.Warm != "" && o.Warm != WarmAll && o.Warm != WarmNone {
		bad("warm: %q: all or none expected; the members' option warm and the rules of the leaf's token choose the names", o.Warm)
	}
	switch o.Unsynced {
	case registry.UnsyncedServeStale, registry.UnsyncedRevalidate, registry.UnsyncedRefuse:
	default:
		bad("unsynced: %q: serve-stale, revalidate or refuse expected", o.Unsynced)
	}
	return errors.Join(errs...)
}

// Validate returns all mistakes at once. Each begins with its key.
func (o LeavesOptions) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, _, err := net.SplitHostPort(o.Listen); o.Listen != "" && err != nil {
		bad("listen: %q: host:port expected, for example :7402", o.Listen)
	}
	if (o.TLS.Cert == "") != (o.TLS.Key == "") {
		bad("tls: cert and key are given together or not at all")
	} else if o.TLS.Cert != "" {
		if _, err := textfile.ReadKeyPair(o.TLS.Cert, o.TLS.Key); err != nil {
			bad("tls.cert: %w", err)
		}
	}
	if o.Max < 0 {
		bad("max: %d is negative", o.Max)
	}
	if o.PerToken < 0 {
		bad("per_token: %d is negative", o.PerToken)
	}
	return errors.Join(errs...)
}

// WithPort adds the usual port for peers to a host that has none. It leaves anything
// else, such as a port alone, to the validation.
func WithPort(address string) string {
	host := strings.Trim(address, "[]")
	if _, err := netip.ParseAddr(host); err == nil || !strings.ContainsAny(address, ":/ ") && strings.Trim(address, "0123456789") != "" {
		return net.JoinHostPort(host, "7402")
	}
	return address
}

func isPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port > 0
}

// token reads the token. It is "" without a file.
func (o ParentOptions) token() (string, error) { return outbound.Token("token", "", o.TokenFile).Get() }

// proxy reads the setting of the proxy, which is nil if there is none. optional says that the
// direct way counts as well, because the environment may name a proxy for other purposes.
func (o ParentOptions) proxy() (proxy outbound.Proxy, optional bool, err error) {
	text := o.Proxy
	if o.ProxyFile != "" {
		if text, err = outbound.Token("proxy", o.Proxy, o.ProxyFile).Get(); err != nil {
			return nil, false, err
		}
	}
	switch text {
	case "off":
		return nil, false, nil
	case "":
		proxy, _ = outbound.ParseProxy(outbound.ProxyOfEnvironment) // for the same reason, it need not be valid
		return proxy, true, nil
	}
	if proxy, err = outbound.ParseProxy(text); err != nil {
		return nil, false, fmt.Errorf("proxy: off, %w", err)
	}
	return proxy, false, nil
}

// authorities follows the file of ca. nil stands for those of the system.
func (o ParentOptions) authorities(logger *slog.Logger) (*certs.Renewable[*x509.CertPool], error) {
	authorities, err := certs.FollowAuthorities(o.CA, logger)
	if err != nil {
		return nil, fmt.Errorf("ca: %w", err)
	}
	return authorities, nil
}
