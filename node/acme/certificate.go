package acme

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// sourceLine begins the file of a certificate. Readers of PEM skip it.
const sourceLine = "From "

// A certificate is what a node shows for a domain. Its file has the key and the chain, so that they change together.
type certificate struct {
	tls.Certificate
	directory string // of the authority that has issued it
	file      []byte
}

// newRequest returns a request for a name, and its new key in PEM.
func newRequest(name string) (*x509.CertificateRequest, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	requestDER, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{name}}, key)
	if err != nil {
		return nil, nil, err
	}
	request, err := x509.ParseCertificateRequest(requestDER)
	return request, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), err
}

func certificateFile(directory string, key, chain []byte) []byte {
	return fmt.Appendf(nil, "%s%s\n%s%s", sourceLine, directory, key, chain)
}

// parseCertificate also takes one that has expired. Its errors quote nothing of the key.
func parseCertificate(file []byte, name string) (*certificate, error) {
	pair, err := tls.X509KeyPair(file, file)
	if err == nil {
		err = pair.Leaf.VerifyHostname(name)
	}
	if err != nil {
		return nil, err
	}
	first, _, _ := bytes.Cut(file, []byte("\n"))
	return &certificate{Certificate: pair, directory: string(bytes.TrimPrefix(first, []byte(sourceLine))), file: file}, nil
}

// renewal returns when a third of its life is left.
func (c *certificate) renewal() time.Time {
	return c.Leaf.NotAfter.Add(-c.Leaf.NotAfter.Sub(c.Leaf.NotBefore) / 3)
}

// isOverdue reports whether somebody must look into its renewal, which the node has tried for long.
func (c *certificate) isOverdue(now time.Time) bool {
	return c.Leaf.NotAfter.Sub(now) < min(certs.Notice, c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)/4)
}
