package outbound

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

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

// Config reads the files and returns the settings, or all mistakes at once. Each
// begins with its key. defaultMode stands for an empty CAMode.
//
// The client certificate is read again at each handshake, so that it can be
// renewed in place. The authorities are read only here.
func (t TLS) Config(defaultMode string) (*tls.Config, error) {
	roots, err := t.authorities(cmp.Or(t.CAMode, defaultMode))
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName, RootCAs: roots}
	errs := []error{err}
	switch {
	case t.Cert == "" && t.Key == "":
	case t.Key == "":
		errs = append(errs, errors.New("tls.key: missing; tls.cert needs its key"))
	case t.Cert == "":
		errs = append(errs, errors.New("tls.cert: missing; tls.key needs its certificate"))
	default:
		if err := certs.CheckPair(t.Cert, t.Key); err != nil {
			errs = append(errs, fmt.Errorf("tls.%w", err))
		}
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := textfile.ReadKeyPair(t.Cert, t.Key)
			return &pair, err
		}
	}
	return cfg, errors.Join(errs...)
}

// authorities returns the authorities to trust, or nil for those of the system.
func (t TLS) authorities(mode string) (*x509.CertPool, error) {
	switch {
	case mode != CAReplace && mode != CAAdd:
		return nil, fmt.Errorf("tls.ca_mode: %q: %s or %s expected", mode, CAReplace, CAAdd)
	case t.CA == "" && t.CAMode != "":
		return nil, errors.New("tls.ca: missing; tls.ca_mode says how its authorities are used")
	case t.CA == "":
		return nil, nil //nolint:nilnil // nil stands for the system's
	}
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
