package plugincmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMistakesOfSigning(t *testing.T) {
	dir := t.TempDir()
	taken := filepath.Join(dir, "taken")
	if err := os.WriteFile(taken, []byte("-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	missing := filepath.Join(dir, "missing")
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"keygen", taken}, "is there already"},
		{[]string{"sign", zoneModule}, "--key FILE expected; edgecache plugin keygen FILE makes one"},
		{[]string{"sign", "--key", missing, zoneModule}, "edgecache plugin keygen " + missing + " makes one"},
		{[]string{"sign", "--key", taken, zoneModule}, "a private key of ed25519 in PEM expected"},
	} {
		if code, _, errs := plugin(t, c.args...); code == 0 || !strings.Contains(errs, c.want) {
			t.Errorf("%q: %d %s, want %s", c.args, code, errs, c.want)
		}
	}
}
