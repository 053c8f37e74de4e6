package setup

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	// DefaultValidity is below the 825 days that Apple's systems accept.
	DefaultValidity = 730 * 24 * time.Hour
	authorityYears  = 20
	// skew lets a host whose clock is behind accept a new certificate.
	skew = 24 * time.Hour
)

// An authority signs certificates.
type authority struct {
	cert *x509.Certificate
	key  crypto.PrivateKey
}

// newAuthority returns the certificate and the key of an authority. Without a
// parent, it signs its own certificate.
func newAuthority(name string, parent *authority) (cert, key []byte, err error) {
	private, key, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name + " " + rand.Text()[:8]}, // a client may trust several clusters
		NotBefore: time.Now().Add(-skew), NotAfter: time.Now().AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: parent != nil, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	if parent == nil {
		parent = &authority{template, private}
	}
	cert, err = parent.sign(template, private.Public())
	return cert, key, err
}

func parseAuthority(cert, key []byte) (*authority, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return &authority{pair.Leaf, pair.PrivateKey}, nil
}

func (a *authority) sign(template *x509.Certificate, public crypto.PublicKey) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, public, a.key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}

// newKey returns a key, and its form in a file.
func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// An identity is what a node's certificate says, apart from its dates.
type identity struct {
	name   string
	names  []string
	ips    []net.IP
	key    crypto.PublicKey
	member bool
}

// identityOf returns the identity of a host, which its own programs may also
// reach on the loopback.
func identityOf(h host, key crypto.PublicKey, member bool) identity {
	id := identity{name: h.name(), key: key, member: member}
	if h.ip.IsValid() {
		id.ips = []net.IP{h.ip.AsSlice()}
	} else {
		id.names = []string{h.address}
	}
	if !h.isLoopback() {
		id.names, id.ips = append(id.names, "localhost"), append(id.ips, net.IPv4(127, 0, 0, 1), net.IPv6loopback)
	}
	return id
}

// certify returns the file with a node's certificate and its chain.
func (o *operator) certify(id identity, end time.Time) ([]byte, error) {
	signer, chain, uses := o.root, []byte(nil), []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if id.member {
		signer, chain, uses = o.members, o.files[membersCAFile], append(uses, x509.ExtKeyUsageClientAuth)
	}
	if end.After(signer.cert.NotAfter) {
		return nil, fmt.Errorf("the CA expires on %s, before the certificate would; give fewer --days", signer.cert.NotAfter.Format(time.DateOnly))
	}
	cert, err := signer.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: id.name}, DNSNames: id.names, IPAddresses: id.ips,
		NotBefore: time.Now().Add(-skew), NotAfter: end, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: uses,
	}, id.key)
	return slices.Concat(cert, chain), err
}
