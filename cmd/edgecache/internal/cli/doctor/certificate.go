package doctor

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

// A Certificate is one that the configuration names.
type Certificate struct {
	Section   string   // in the configuration, such as http.tls
	Cert, Key string   // the files
	CA        string   // the file of the authorities that must have signed it; "": any
	Hosts     []string // the names and addresses by which clients ask for it
}

// Look looks at the certificate's begin, its chain and its names. A [certs.Watch] finds its end.
func (c Certificate) Look(n *Notes, now time.Time) {
	pair, err := textfile.ReadKeyPair(c.Cert, c.Key)
	if err != nil {
		n.Wrong(fmt.Sprintf("correct %s.cert and %[1]s.key: both files must be readable, and of one pair", c.Section), "%s: %v", c.Section, err)
		return
	}
	leaf := pair.Leaf
	if now.Before(leaf.NotBefore) {
		n.Wrong("set this machine's clock, or wait", "%s: the certificate begins on %s", c.Section, certs.Day(leaf.NotBefore))
	}
	n.Saw("%s until %s", c.Section, certs.Day(leaf.NotAfter))
	chain := make([]*x509.Certificate, 0, len(pair.Certificate))
	for _, der := range pair.Certificate {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			n.Wrong("write the chain again, the node's own certificate first", "%s: %s: %v", c.Section, c.Cert, err)
			return
		}
		chain = append(chain, cert)
	}
	if err := inOrder(chain); err != nil {
		n.Wrong("put the node's own certificate first, and after each the one that signed it", "%s: %s: %v", c.Section, c.Cert, err)
	}
	c.lookAtSigners(n, chain)
	c.lookAtNames(n, leaf)
}

// inOrder returns an error if a certificate of a chain did not sign the one
// before it.
func inOrder(chain []*x509.Certificate) error {
	for i, cert := range chain[1:] {
		if err := chain[i].CheckSignatureFrom(cert); err != nil {
			return fmt.Errorf("certificate %d did not sign the one before it", i+2)
		}
	}
	return nil
}

// lookAtSigners checks a certificate by which nodes know each other. Each of them
// is both client and server.
func (c Certificate) lookAtSigners(n *Notes, chain []*x509.Certificate) {
	if c.CA == "" {
		return
	}
	cas, err := textfile.ReadAuthorities(c.CA)
	if err != nil {
		n.Wrong("correct "+c.Section+".ca", "%s: %v", c.Section, err)
		return
	}
	o := x509.VerifyOptions{Roots: cas, Intermediates: x509.NewCertPool(), CurrentTime: chain[0].NotBefore.Add(time.Second)} // the dates were looked at already
	for _, cert := range chain[1:] {
		o.Intermediates.AddCert(cert)
	}
	for use, name := range map[x509.ExtKeyUsage]string{x509.ExtKeyUsageServerAuth: "server", x509.ExtKeyUsageClientAuth: "client"} {
		o.KeyUsages = []x509.ExtKeyUsage{use}
		if _, err := chain[0].Verify(o); err != nil {
			n.Wrong("let the authority in "+c.CA+" sign a certificate for client and server use", "%s: other nodes refuse the certificate as that of a %s: %v", c.Section, name, err)
			return
		}
	}
}

func (c Certificate) lookAtNames(n *Notes, leaf *x509.Certificate) {
	var lacks []string
	for _, host := range c.Hosts {
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		if wrong, ok := errors.AsType[x509.HostnameError](leaf.VerifyHostname(host)); ok {
			lacks = append(lacks, wrong.Host)
		}
	}
	if len(lacks) > 0 {
		n.Doubt("renew it with these names, or let clients ask for one that it has", "%s: the certificate is not for %s, so clients that ask for that refuse it", c.Section, strings.Join(lacks, ", "))
	}
}
