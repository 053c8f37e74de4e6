package textfile_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestCertificatesAreReadAsPeopleSaveThem(t *testing.T) {
	made := testkit.NewAuthority(t, "edge")
	der, cert, key := made.TLS.Leaf.Raw, made.CertPEM, made.KeyPEM
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	plainKey := write("key.pem", key)
	for name, data := range map[string][]byte{
		"as written": cert, "with a mark": append([]byte("\ufeff"), cert...),
		"in UTF-16":           inUTF16("\ufeff"+strings.ReplaceAll(string(cert), "\n", "\r\n"), binary.LittleEndian),
		"with a Latin-1 name": append([]byte("friendlyName: Zo\xeb\n"), cert...),
	} {
		path := write("cert.pem", data)
		if _, err := textfile.ReadKeyPair(path, plainKey); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := textfile.ReadAuthorities(path); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := textfile.ReadAuthorities(write("cert.cer", der)); err == nil || !strings.Contains(err.Error(), "binary form (DER); PEM expected") {
		t.Errorf("DER: %v", err)
	}
	if _, err := textfile.ReadAuthorities(plainKey); err == nil || !strings.HasSuffix(err.Error(), "key.pem holds no PEM certificate") {
		t.Errorf("a key for a certificate: %v", err)
	}
}
