package config

import (
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/mirror"
)

// checkDomains checks a mirror's domains against its certificate, and against the rest of the node.
func (c *Config) checkDomains(m *strictyaml.Mistakes, at string, o *mirror.Options) {
	if len(o.Domains) == 0 {
		return
	}
	if o.OrdersCertificates() && c.Node.DataDir == "" {
		m.Add(at+".domains", "without a disk, each start would order certificates, until the authority refuses; set node.data_dir or listen_tls")
	}
	if leaf, err := certs.ReadLeaf(o.ListenTLS.Cert); err == nil { // listen_tls reports its own mistakes
		for _, name := range o.Domains {
			if leaf.VerifyHostname(name) != nil {
				m.Add(at+".domains", "%s does not cover %.100q, but only %q; a certificate for all domains expected, or no listen_tls", o.ListenTLS.Cert, name, leaf.DNSNames)
			}
		}
	}
	taken := c.listeners()
	for key, other := range c.MirrorPorts {
		taken = append(taken, listener{key + ".listen", other.Listen})
		if other.ListenRedirect != o.ListenRedirect {
			taken = append(taken, listener{key + ".listen_redirect", other.ListenRedirect})
		}
		// On one port, [Config.checkSharedPort] says it.
		twice := slices.IndexFunc(o.Domains, func(name string) bool { return slices.Contains(other.Domains, name) })
		if twice >= 0 && other.Name < o.Name && other.Listen != o.Listen {
			m.Add(at+".domains", "%s has %.100q too; one mirror for each domain expected", key, o.Domains[twice])
		}
	}
	for _, l := range taken {
		if Collide(l.address, o.ListenRedirect) {
			m.Add(at+".listen_redirect", "%s collides with %s (%s); it can share its port only with a listen_redirect that is written alike", o.ListenRedirect, l.key, l.address)
		}
	}
}

// domainWarnings name the hosts of mirrors that will get no certificate.
func (c *Config) domainWarnings() (warnings []string) {
	for key, o := range c.MirrorPorts {
		if !o.OrdersCertificates() {
			continue
		}
		for _, name := range o.Domains {
			if err := c.ACME.Refusal(name); err != nil {
				warnings = append(warnings, fmt.Sprintf("%s.domains: %s gets no certificate: %v; use a public name, or set acme.directory or listen_tls", key, name, err))
			}
		}
		if len(o.ServerNames) > 0 {
			warnings = append(warnings, fmt.Sprintf("%s.server_names: no certificate covers these names, so their handshakes fail; move them to domains", key))
		}
	}
	return warnings
}
