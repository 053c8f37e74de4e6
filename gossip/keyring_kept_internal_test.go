package gossip

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// rotatedAside returns a keyring that has changed from oneKey to otherKey, and cannot
// write its file.
func rotatedAside(t *testing.T) (*keyring, Options) {
	t.Helper()
	// The name leaves no room for the suffix of a temporary file, which stops root too.
	o := Options{SecretFile: filepath.Join(t.TempDir(), strings.Repeat("s", 255)), KeptKeys: filepath.Join(t.TempDir(), "keys")}
	overwrite(t, o.SecretFile, oneKey)
	k := resumed(t, o, oneKey)
	for i, step := range []registry.KeyringStep{registry.KeyringInstall, registry.KeyringUse, registry.KeyringRemove} {
		if err := k.step(step, []byte([]string{otherKey, otherKey, oneKey}[i])); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := os.Stat(o.KeptKeys); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatal(info, err)
	}
	return k, o
}

func overwrite(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func resumed(t *testing.T, o Options, want string) *keyring {
	t.Helper()
	k, err := openKeyring(o.SecretFile, slog.New(slog.DiscardHandler))
	if err == nil {
		err = k.resume(o.KeptKeys)
	}
	if err != nil {
		t.Fatal(err)
	}
	wantOnlyKey(t, k, want)
	return k
}

func wantOnlyKey(t *testing.T, k *keyring, want string) {
	t.Helper()
	if got := texts(k.all()); !slices.Equal(got, []string{want}) {
		t.Errorf("the keys are %q, want %s", got, want)
	}
}

func TestKeysThatTheFileCannotTakeOutliveARestart(t *testing.T) {
	k, o := rotatedAside(t)
	overwrite(t, o.SecretFile, "# only a comment is new\n"+oneKey)
	k.readAgain()
	wantOnlyKey(t, k, otherKey)
	resumed(t, o, otherKey)
	peeked, err := o.peekKeyring()
	if err != nil {
		t.Fatal(err)
	}
	wantOnlyKey(t, peeked, otherKey)
}

func TestAFileWithOtherKeysWinsOverKeptKeys(t *testing.T) {
	const third = "a third key, which the operator wrote"
	for _, running := range []bool{true, false} {
		k, o := rotatedAside(t)
		overwrite(t, o.SecretFile, third)
		if running {
			k.readAgain()
			wantOnlyKey(t, k, third)
		} else {
			resumed(t, o, third)
		}
		overwrite(t, o.SecretFile, oneKey)
		resumed(t, o, oneKey)
	}
}

func TestDamagedKeptKeysDoNotBringTheOldKeyBack(t *testing.T) {
	_, o := rotatedAside(t)
	testkit.WriteFile(t, o.KeptKeys, `{"keys":`)
	if _, err := o.peekKeyring(); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Error(err)
	}
}
