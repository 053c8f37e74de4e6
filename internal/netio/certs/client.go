package certs

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// A Client has the settings with which a node connects to an upstream. Its zero
// value trusts the system's authorities, and shows no certificate.
//
// A [tls.Config] cannot follow its authorities, unless it turns verification off and
// does it again by hand. So each connection gets a configuration of its own.
type Client struct {
	ServerName  string // the name in the server's certificate; "": the host
	Insecure    bool   // the server is not verified
	Authorities *Renewable[*x509.CertPool]
	Certificate *Renewable[*tls.Certificate]

	// GetCertificate is for a certificate that is not in files. Certificate goes before it.
	GetCertificate func(*tls.CertificateRequestInfo) (*tls.Certificate, error)
}

// Config checks the files, and returns the settings for a connection that is opened
// now. The caller may change them, and must not keep them for later connections.
func (c Client) Config() *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName, InsecureSkipVerify: c.Insecure, GetClientCertificate: c.GetCertificate}
	config.RootCAs, _ = c.Authorities.Get(0)
	if c.Certificate != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, _ := c.Certificate.Get(0)
			return pair, nil
		}
	}
	return config
}

// Renewals returns a number that rises when connections that are open have outdated
// settings. It checks the files, unless that was done within maxAge.
func (c Client) Renewals(maxAge time.Duration) uint64 {
	_, authorities := c.Authorities.Get(maxAge)
	_, certificate := c.Certificate.Get(maxAge)
	return authorities + certificate
}

// FollowAuthorities follows a file of authorities. Without a name it returns nil, which
// stands for those of the system.
func FollowAuthorities(file string, logger *slog.Logger) (*Renewable[*x509.CertPool], error) {
	if file == "" {
		return nil, nil //nolint:nilnil // see above
	}
	return Follow(func() (*x509.CertPool, error) { return textfile.ReadAuthorities(file) }, logger, file)
}
