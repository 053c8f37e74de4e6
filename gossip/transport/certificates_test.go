package transport_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

// The end that accepts also refuses a certificate of another CA. explain has only
// the text of that alert to go by.
func TestListenerVerifiesTheCertificateAndGoCallsThatARemoteError(t *testing.T) {
	ours, theirs := testkit.NewAuthority(t, "ours"), testkit.NewAuthority(t, "theirs")
	listener := filesOf(t, ours, t.TempDir())
	dialer := filesOf(t, theirs, t.TempDir())
	dialer.CA = listener.CA // so that the dialer accepts the listener's certificate
	l := start(t, transport.Options{TLS: listener})
	err := dial(t, start(t, transport.Options{TLS: dialer}), l.Addr().String())
	if !errors.Is(err, transport.ErrCertificate) || !strings.Contains(err.Error(), "refuses ours") {
		t.Errorf("dial: %v, want one that says that the peer refuses the certificate", err)
	}
}

func TestRenewedFilesAreRead(t *testing.T) {
	old, renewed := testkit.NewAuthority(t, "old"), testkit.NewAuthority(t, "renewed")
	dirs := []string{t.TempDir(), t.TempDir()}
	a := start(t, transport.Options{TLS: filesOf(t, old, dirs[0])})
	b := start(t, transport.Options{TLS: filesOf(t, old, dirs[1])})
	connect(t, a, b)
	files := filesOf(t, renewed, dirs[0])
	if err := dial(t, a, b.Addr().String()); !errors.Is(err, transport.ErrCertificate) {
		t.Fatalf("with files of two CAs: %v, want %v", err, transport.ErrCertificate)
	}
	filesOf(t, renewed, dirs[1])
	connect(t, a, b)
	if err := os.WriteFile(files.Cert, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	connect(t, a, b)
}
