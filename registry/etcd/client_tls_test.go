package etcd_test

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
	"github.com/edgecache/edgecache/registry/fetch"
)

// pems writes the certificate of net/http/httptest, which is its own authority,
// and its key.
func pems(t testing.TB) (certificate, key string) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	own := server.TLS.Certificates[0]
	private, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name string, block pem.Block) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&block), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("cert.pem", pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}), write("key.pem", pem.Block{Type: "PRIVATE KEY", Bytes: private})
}

func TestTLSNeedsTheRightAuthority(t *testing.T) {
	t.Parallel()
	certificate, key := pems(t)
	s := newServer(t, oldest(t), "only", "--cert-file", certificate, "--key-file", key)
	s.client = "https" + strings.TrimPrefix(s.client, "http")
	s.start("only=" + s.peer)
	s.ready()
	lookup := func(source *etcd.Source) error {
		return do(t, func(ctx context.Context) (error, error) {
			_, err := source.Lookup(ctx, "web", nil)
			if err != nil && (strings.Contains(err.Error(), "certificate") || errors.Is(err, registry.ErrNotFound)) {
				return err, nil
			}
			return nil, err
		})
	}
	if err := lookup(s.open(func(o *etcd.Options) { o.TLS = fetch.TLS{CA: certificate} })); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("with the right authority: %v", err)
	}
	fails(t, lookup(s.open()), "certificate signed by unknown authority")
}
