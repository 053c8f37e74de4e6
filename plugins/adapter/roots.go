package adapter

import (
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// roots returns the authorities that the host trusts with these settings, as PEM.
// A module needs them if its library does TLS itself.
func (t TLS) roots() (*certs.Renewable[func() []byte], error) {
	return certs.Follow(t.readRoots, nil, t.CA)
}

// readRoots returns a function, because most modules never ask, and the system has many authorities.
func (t TLS) readRoots() (func() []byte, error) {
	if t.CA == "" {
		return sync.OnceValue(systemRoots), nil
	}
	text, err := textfile.ReadPEM(t.CA)
	if err != nil {
		return nil, fmt.Errorf("tls.ca: %w", err)
	}
	own := certificatesIn(text)
	if len(own) == 0 {
		return nil, fmt.Errorf("tls.ca: %s holds no PEM certificate", t.CA)
	}
	return sync.OnceValue(func() []byte {
		if t.CAMode == outbound.CAAdd {
			return append(own, systemRoots()...)
		}
		return own
	}), nil
}

// systemRoots reads the system's authorities from their files, because package x509 does not
// hand them out. Windows has no such file.
func systemRoots() (roots []byte) {
	bundles := []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}
	if file := os.Getenv("SSL_CERT_FILE"); file != "" {
		bundles = []string{file}
	}
	var files []string
	if at := slices.IndexFunc(bundles, func(path string) bool { _, err := os.Stat(path); return err == nil }); at >= 0 {
		files = []string{bundles[at]}
	}
	for _, dir := range filepath.SplitList(os.Getenv("SSL_CERT_DIR")) {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	for _, file := range files {
		text, _ := os.ReadFile(file) // without it, the module trusts fewer servers
		roots = append(roots, certificatesIn(text)...)
	}
	return roots
}

// certificatesIn leaves out all else that a PEM file may have, such as a private key.
func certificatesIn(text []byte) (certificates []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			certificates = append(certificates, pem.EncodeToMemory(block)...)
		}
	}
	return certificates
}
