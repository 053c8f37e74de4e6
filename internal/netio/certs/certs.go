// Package certs keeps a server's certificate and its trusted authorities current
// while their files are renewed. If the new files are missing or incomplete, or the
// key does not fit, the old certificate stays in use.
//
// end.go decides when the end of a certificate is near, and says how to renew it.
package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"sync"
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

// A Reloader provides the newest usable content of the files. It has no
// goroutine: its callers check the files.
type Reloader struct {
	options Options

	mu      sync.Mutex // held while the files are read; protects the fields below
	current *Bundle
	checked time.Time
	loaded  stamp  // of the files that current came from
	refused *stamp // of unusable files that were reported already
}

// A stamp tells whether the files have changed.
type stamp [3]struct{ modified, size int64 }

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
	r := &Reloader{options: o}
	if err := r.Reload(); err != nil {
		return nil, err
	}
	return r, nil
}

// Reload reads the files now, even if they look unchanged.
func (r *Reloader) Reload() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.loadLocked(r.stamp())
}

// Current returns the bundle for one handshake. It reads changed files first.
// Unusable files are reported once, but tried at each check, because a repair of
// their permissions does not change their stamp.
func (r *Reloader) Current() *Bundle {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.checked) < r.options.Interval {
		return r.current
	}
	r.checked = time.Now()
	now := r.stamp()
	if now == r.loaded {
		return r.current
	}
	if err := r.loadLocked(now); err == nil {
		r.options.Logger.Info("certificate reloaded", "cert", r.options.Cert)
	} else if r.refused == nil || *r.refused != now {
		r.refused = &now
		r.options.Logger.Warn("certificate changed but cannot be used; serving the old one", "cert", r.options.Cert, "error", err)
	}
	return r.current
}

// loadLocked takes the stamp from before the files are read, so that a file that
// is still being written is read again later.
func (r *Reloader) loadLocked(before stamp) (err error) {
	o, b := &r.options, &Bundle{}
	if b.Certificate, err = textfile.ReadKeyPair(o.Cert, o.Key); err != nil {
		return fmt.Errorf("tls: cert %s, key %s: %w", o.Cert, o.Key, err)
	}
	if o.CA != "" {
		if b.Authorities, err = textfile.ReadAuthorities(o.CA); err != nil {
			return fmt.Errorf("tls: %s: %w", o.CASetting, err)
		}
	}
	r.current, r.loaded, r.refused = b, before, nil
	return nil
}

func (r *Reloader) stamp() stamp { return stampOf(r.options.Cert, r.options.Key, r.options.CA) }

func stampOf(cert, key, ca string) (s stamp) {
	for i, file := range []string{cert, key, ca} {
		if info, err := os.Stat(file); err == nil {
			s[i].modified, s[i].size = info.ModTime().UnixNano(), info.Size()
		}
	}
	return s
}
