package adapter

import (
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAModuleGetsTheAuthoritiesThatTheHostTrusts(t *testing.T) {
	own, system := testkit.NewAuthority(t, "own"), testkit.NewAuthority(t, "system")
	t.Setenv("SSL_CERT_FILE", system.CertFile)
	t.Setenv("SSL_CERT_DIR", "")
	withKey := testkit.Files(t, "ca.pem", string(own.KeyPEM)+string(own.CertPEM))
	for settings, want := range map[TLS]string{
		{}:                           string(system.CertPEM),
		{CA: withKey}:                string(own.CertPEM),
		{CA: withKey, CAMode: "add"}: string(own.CertPEM) + string(system.CertPEM),
	} {
		roots, err := settings.roots()
		if err != nil {
			t.Fatal(err)
		}
		text, _ := roots.Get(0)
		if got := string(text()); got != want {
			t.Errorf("%+v:\n%s\nwant\n%s", settings, got, want)
		}
	}
}
