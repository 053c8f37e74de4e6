package outbound

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

// TLS is the section `tls` of a registry or a feed. All its keys are optional.
type TLS struct {
	CA         string `yaml:"ca,omitempty"`                        // a PEM file with certificate authorities
	Cert       string `yaml:"cert,omitempty"`                      // a PEM file with the client certificate
	Key        string `yaml:"key,omitempty"`                       // a PEM file with the key of Cert
	ServerName string `yaml:"server_name,omitempty"`               // the name in the server's certificate; "": the host
	CAMode     string `yaml:"ca_mode,omitempty" json:",omitempty"` // replace or add; "": the default of the type
}

// The values of TLS.CAMode say what TLS.CA does to the system's authorities.
const (
	CAReplace = "replace"
	CAAdd     = "add"
)

// Load reads the files and returns settings that follow them, or all mistakes at once.
// Each begins with its key. defaultMode stands for an empty CAMode. The logger is told of
// renewals, and may be nil.
func (t TLS) Load(defaultMode string, logger *slog.Logger) (certs.Client, error) {
	authorities, caErr := t.followAuthorities(cmp.Or(t.CAMode, defaultMode), logger)
	certificate, certErr := t.followCertificate(logger)
	return certs.Client{ServerName: t.ServerName, Authorities: authorities, Certificate: certificate}, errors.Join(caErr, certErr)
}

func (t TLS) followCertificate(logger *slog.Logger) (*certs.Renewable[*tls.Certificate], error) {
	switch {
	case t.Cert == "" && t.Key == "":
		return nil, nil //nolint:nilnil // nil stands for none
	case t.Key == "":
		return nil, errors.New("tls.key: missing; tls.cert needs its key")
	case t.Cert == "":
		return nil, errors.New("tls.cert: missing; tls.key needs its certificate")
	}
	return certs.Follow(func() (*tls.Certificate, error) {
		if err := certs.CheckPair(t.Cert, t.Key); err != nil {
			return nil, fmt.Errorf("tls.%w", err)
		}
		pair, err := textfile.ReadKeyPair(t.Cert, t.Key)
		return &pair, err
	}, logger, t.Cert, t.Key)
}

func (t TLS) followAuthorities(mode string, logger *slog.Logger) (*certs.Renewable[*x509.CertPool], error) {
	switch {
	case mode != CAReplace && mode != CAAdd:
		return nil, fmt.Errorf("tls.ca_mode: %q: %s or %s expected", mode, CAReplace, CAAdd)
	case t.CA == "" && t.CAMode != "":
		return nil, errors.New("tls.ca: missing; tls.ca_mode says how its authorities are used")
	case t.CA == "":
		return nil, nil //nolint:nilnil // nil stands for the system's
	}
	return certs.Follow(func() (*x509.CertPool, error) { return t.readAuthorities(mode) }, logger, t.CA)
}

func (t TLS) readAuthorities(mode string) (*x509.CertPool, error) {
	pem, err := textfile.ReadPEM(t.CA)
	if err != nil {
		return nil, fmt.Errorf("tls.ca: %w", err)
	}
	pool := x509.NewCertPool()
	if mode == CAAdd {
		if system, err := x509.SystemCertPool(); err == nil { // otherwise the system has none
			pool = system
		}
	}
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("tls.ca: %s holds no PEM certificate", t.CA)
	}
	return pool, nil
}

// ShortIdentity returns the part of an [Identity] for the types whose section was
// released with the key `ca` alone. Without the other keys, the part is as it was
// then.
func (t TLS) ShortIdentity() any {
	if t == (TLS{CA: t.CA}) {
		return struct{ CA string }{t.CA}
	}
	return t
}
