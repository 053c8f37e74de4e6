package keyring

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

type paths struct{ secret, kept string }

// rotatedAside returns a keyring that has changed from oneKey to otherKey, and cannot
// write its file.
func rotatedAside(t *testing.T) (*Ring, paths) {
	t.Helper()
	// The name leaves no room for the suffix of a temporary file, which stops root too.
	o := paths{secret: filepath.Join(t.TempDir(), strings.Repeat("s", 255)), kept: filepath.Join(t.TempDir(), "keys")}
	overwrite(t, o.secret, oneKey)
	k := resumed(t, o, oneKey)
	for i, step := range []registry.KeyringStep{registry.KeyringInstall, registry.KeyringUse, registry.KeyringRemove} {
		if err := k.Step(step, []string{otherKey, otherKey, oneKey}[i]); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := os.Stat(o.kept); err != nil || info.Mode().Perm() != 0o600 {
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

func resumed(t *testing.T, o paths, want string) *Ring {
	t.Helper()
	k, err := Open(o.secret, o.kept, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	wantOnlyKey(t, k, want)
	return k
}

func wantOnlyKey(t *testing.T, k *Ring, want string) {
	t.Helper()
	if got := texts(k.Keys()); !slices.Equal(got, []string{want}) {
		t.Errorf("the keys are %q, want %s", got, want)
	}
}

func TestKeysFromAVariableOutliveARotationAndARestart(t *testing.T) {
	t.Setenv("KEY", oneKey)
	o := paths{secret: "${env.KEY}", kept: filepath.Join(t.TempDir(), "keys")}
	k := resumed(t, o, oneKey)
	for i, step := range []registry.KeyringStep{registry.KeyringInstall, registry.KeyringUse, registry.KeyringRemove} {
		if err := k.Step(step, []string{otherKey, otherKey, oneKey}[i]); err != nil {
			t.Fatal(err)
		}
	}
	k.readAgain()
	wantOnlyKey(t, k, otherKey)
	resumed(t, o, otherKey)
}

func TestKeysThatTheFileCannotTakeOutliveARestart(t *testing.T) {
	k, o := rotatedAside(t)
	overwrite(t, o.secret, "# only a comment is new\n"+oneKey)
	k.readAgain()
	wantOnlyKey(t, k, otherKey)
	resumed(t, o, otherKey)
	peeked, err := Peek(o.secret, o.kept)
	if err != nil {
		t.Fatal(err)
	}
	wantOnlyKey(t, peeked, otherKey)
}

func TestAFileWithOtherKeysWinsOverKeptKeys(t *testing.T) {
	const third = "a third key, which the operator wrote"
	for _, running := range []bool{true, false} {
		k, o := rotatedAside(t)
		overwrite(t, o.secret, third)
		if running {
			k.readAgain()
			wantOnlyKey(t, k, third)
		} else {
			resumed(t, o, third)
		}
		overwrite(t, o.secret, oneKey)
		resumed(t, o, oneKey)
	}
}

func TestAFileIsOutdatedUntilItHasThePresentKeys(t *testing.T) {
	k, o := rotatedAside(t)
	if !k.FileIsOutdated() || !resumed(t, o, otherKey).FileIsOutdated() {
		t.Error("a file with the old key is not outdated")
	}
	overwrite(t, o.secret, "# the new one\n"+otherKey)
	k.readAgain()
	if k.FileIsOutdated() || resumed(t, o, otherKey).FileIsOutdated() {
		t.Error("a file with the present key is outdated")
	}
}

func TestDamagedKeptKeysDoNotBringTheOldKeyBack(t *testing.T) {
	_, o := rotatedAside(t)
	testkit.WriteFile(t, o.kept, `{"keys":`)
	if _, err := Peek(o.secret, o.kept); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Error(err)
	}
}

// memberlist goes through the list that GetKeys has returned without a lock.
func TestNoListThatMemberlistReadsIsChanged(t *testing.T) {
	of := func(names string) (keys [][]byte) {
		for _, name := range names {
			keys = append(keys, []byte(strings.Repeat(string(name), 16)))
		}
		return keys
	}
	for _, names := range []string{"acd", "ad", "db", "a", "abcd", "ec"} {
		ring, err := memberlist.NewKeyring(of("bcd"), of("a")[0])
		if err != nil {
			t.Fatal(err)
		}
		read := ring.GetKeys()
		if err := setKeys(ring, of(names)); err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(read, of("abcd"), bytes.Equal) {
			t.Errorf("%s: the list that was being read is now %q", names, read)
		}
		got, want := slices.Clone(ring.GetKeys()), of(names)
		slices.SortFunc(got[1:], bytes.Compare)
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("the ring has %q, want %q", got, want)
		}
	}
}
