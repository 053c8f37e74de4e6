// Package certs keeps certificates and trusted authorities current while their files
// are renewed. If the new files are missing or incomplete, or the key does not fit,
// the old ones stay in use.
//
// [Renewable] has that rule. A [Reloader] applies it to a listener, and a [Client] to an upstream.
// end.go decides when the end of a certificate is near, and says how to renew it.
package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// Options name the PEM files, and say how they are followed.
type Options struct {
	Cert, Key string
	CA        string        // "": there are no authorities
	CASetting string        // the configuration key of CA, for errors
	Interval  time.Duration // the least time between two checks of the files; 0: each use checks them
	Logger    *slog.Logger
}

// A Bundle is what the files held at one time. Nobody may change it.
type Bundle struct {
	Certificate tls.Certificate // with its Leaf
	Authorities *x509.CertPool  // nil without Options.CA
}

// A Reloader provides the newest usable content of a listener's files.
type Reloader struct {
	bundle   *Renewable[*Bundle]
	interval time.Duration
}

// CheckPair returns an error if a certificate and its key cannot be used. The
// error begins with the setting that is at fault, cert or key.
func CheckPair(cert, key string) error {
	if _, err := ReadLeaf(cert); err != nil {
		return fmt.Errorf("cert: %w", err)
	}
	if _, err := textfile.ReadKeyPair(cert, key); err != nil {
		return fmt.Errorf("key: %w", err)
	}
	return nil
}

// ReadLeaf returns the first certificate in a PEM file.
func ReadLeaf(file string) (*x509.Certificate, error) {
	text, err := textfile.ReadPEM(file)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, fmt.Errorf("%s holds no PEM certificate", file)
}

// End returns when the certificate ends that a listener shows now. Its configuration must
// have GetConfigForClient. The time is zero if c is nil.
func End(c *tls.Config) time.Time {
	if c == nil {
		return time.Time{}
	}
	now, err := c.GetConfigForClient(&tls.ClientHelloInfo{})
	if err != nil {
		return time.Time{}
	}
	return now.Certificates[0].Leaf.NotAfter
}

// Load reads the files for the first time.
func Load(o Options) (*Reloader, error) {
	bundle, err := Follow(o.read, o.Logger, o.Cert, o.Key, o.CA)
	if err != nil {
		return nil, err
	}
	return &Reloader{bundle, o.Interval}, nil
}

// Reload reads the files now, and says why they are unusable.
func (r *Reloader) Reload() error { return r.bundle.Reload() }

// Current returns the bundle for one handshake. It reads changed files first.
func (r *Reloader) Current() *Bundle {
	b, _ := r.bundle.Get(r.interval)
	return b
}

func (o Options) read() (_ *Bundle, err error) {
	b := &Bundle{}
	if b.Certificate, err = textfile.ReadKeyPair(o.Cert, o.Key); err != nil {
		return nil, fmt.Errorf("tls: cert %s, key %s: %w", o.Cert, o.Key, err)
	}
	if o.CA != "" {
		if b.Authorities, err = textfile.ReadAuthorities(o.CA); err != nil {
			return nil, fmt.Errorf("tls: %s: %w", o.CASetting, err)
		}
	}
	return b, nil
}
