package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// protocol is negotiated in the TLS handshake. So a server that is no peer, or
// that speaks another version of what follows, is recognised there.
const protocol = "edgecache-peer/1"

// newCertificates returns what provides this node's certificate, and the authorities
// that it trusts. Without authorities, any certificate is accepted.
func newCertificates(files TLS, logger *slog.Logger) (current func() *certs.Bundle, err error) {
	if files == (TLS{}) {
		own, err := certs.SelfSigned()
		return func() *certs.Bundle { return &certs.Bundle{Certificate: own} }, err
	}
	r, err := certs.Load(certs.Options{Cert: files.Cert, Key: files.Key, CA: files.CA, CASetting: "ca", Logger: logger})
	if err != nil {
		return nil, err
	}
	return r.Current, nil
}

// CertificateEnd returns when the certificate for other nodes ends. It is zero if
// there is none but the one that the process made for itself.
func (t *Transport) CertificateEnd() time.Time {
	if t.options.TLS == (TLS{}) {
		return time.Time{}
	}
	return t.certificates().Certificate.Leaf.NotAfter
}

// PublicKey returns the key in this node's certificate. It needs [Options.TLS].
func (t *Transport) PublicKey() []byte {
	return t.certificates().Certificate.Leaf.RawSubjectPublicKeyInfo
}

// tlsConfig returns the configuration of one handshake.
func (t *Transport) tlsConfig() *tls.Config {
	b := t.certificates()
	cert, cas := b.Certificate, b.Authorities
	config := &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   []string{protocol},
		Certificates: []tls.Certificate{cert},
		// A resumed session would skip the check against a CA replaced since.
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // skips the check of host names; VerifyConnection checks the rest
	}
	if cas == nil {
		return config
	}
	config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, cas
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.VerifiedChains) > 0 {
			return nil // the peer is a client, and was checked against ClientCAs
		}
		return verifyServer(state.PeerCertificates, cas)
	}
	return config
}

func verifyServer(chain []*x509.Certificate, cas *x509.CertPool) error {
	if len(chain) == 0 {
		return errors.New("tls: the peer has no certificate")
	}
	options := x509.VerifyOptions{Roots: cas, Intermediates: x509.NewCertPool()}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(options) // the default options ask for a certificate for server use
	return err
}
