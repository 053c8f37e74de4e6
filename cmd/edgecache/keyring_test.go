package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

// keyringText is the configuration of a node with a file of keys.
const keyringText = `
node: {name: test, data_dir: %s, zone: eu-1a}
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
gossip: {peer_listen: "127.0.0.1:0", secret_file: %s}
log: {level: error}
`

func TestKeyringCommands(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		testkit.WriteFile(t, path, text)
		return path
	}
	secret := file("secret", "the first key of a cluster\n")
	first, second := file("first", "the first key of a cluster\n"), file("second", "  the second key of a cluster\n")
	short, two, empty := file("short", "short"), file("two", "a key of one line\nand of another\n"), file("empty", "\n")
	data := t.TempDir()
	admin := runNode(t, fmt.Sprintf(keyringText, data, secret), nil)
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"list"}, 0, "test"},
		{[]string{"use", second}, 1, "is not installed on test: install it first"},
		{[]string{"install", second}, 0, "INSTALLED"},
		{[]string{"install", second, "-o", "json"}, 0, `"done": true`},
		{[]string{"remove", first}, 1, "is in use on test: use another first"},
		{[]string{"use", second}, 0, "key "},
		{[]string{"remove", first}, 0, "key "},
		{[]string{"install", short}, 1, "a key of 5 characters, at least 16 expected"},
		{[]string{"install", two}, 1, "one expected"},
		{[]string{"install", empty}, 1, "one expected"},
		{[]string{"install", filepath.Join(dir, "none")}, 1, "no such file"},
		{[]string{"install"}, 2, "accepts 1 arg"},
		{[]string{"rotate"}, 2, "list, install, use or remove expected"},
	} {
		code, out, errs := command(t, admin, append([]string{"keyring"}, tc.args...)...)
		if code != tc.code || !strings.Contains(out+errs, tc.want) {
			t.Errorf("keyring %q = %d, want %d and %q\n%s%s", tc.args, code, tc.code, tc.want, out, errs)
		}
		if strings.Contains(out+errs, "key of a cluster") {
			t.Errorf("keyring %q shows a key:\n%s%s", tc.args, out, errs)
		}
	}
	if text, err := os.ReadFile(secret); err != nil || string(text) != "the second key of a cluster\n" {
		t.Errorf("secret_file has %q, %v", text, err)
	}
	if code, out, _ := command(t, admin, "members"); code != 0 || !strings.Contains(out, "eu-1a") || !strings.Contains(out, "VERSION") {
		t.Errorf("members = %d\n%s", code, out)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	again := filepath.Join(t.TempDir(), "again")
	testkit.WriteFile(t, again, "the third key of a cluster\n")
	kept := filepath.Join(data, "gossip-keys.json")
	if err := os.MkdirAll(filepath.Join(kept, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := command(t, admin, "keyring", "install", again); code != cli.ExitUnconfirmed || !strings.Contains(errs, "not confirmed in time by test: ") {
		t.Errorf("no file can be written = %d\n%s%s", code, out, errs)
	}
	if err := os.RemoveAll(kept); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := command(t, admin, "keyring", "install", again); code != 0 {
		t.Errorf("only the data directory can be written = %d\n%s%s", code, out, errs)
	}
}

func TestKeyringOfANodeThatIsAlone(t *testing.T) {
	admin, _ := realNode(t)
	if code, _, errs := command(t, admin, "keyring", "list"); code != cli.ExitFailed || !strings.Contains(errs, "this node is alone") {
		t.Errorf("keyring list = %d %s", code, errs)
	}
}
