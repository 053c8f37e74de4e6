package nats_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/nats"
)

func TestMistakesInOptions(t *testing.T) {
	o := nats.Defaults()
	o.Stream = "USERS"
	if err := o.Validate(); err != nil {
		t.Errorf("the defaults: %v", err)
	}
	o = nats.Options{
		Address: registry.Strings{"http://me:secret@nats:4222", "nats://"}, Stream: "users.eu", Subject: "users..id", Bucket: "a.b", Group: "Mine",
		Token: "secret", Password: "secret", TokenFile: "token", NKeyFile: "options_test.go",
	}
	const want = `address: "http://***@nats:4222": scheme nats://, tls://, ws:// or wss:// expected
address: "nats://" has no host
stream: "users.eu": the name of a stream expected, as ` + "`nats stream ls`" + ` lists it
subject: "users..id": a subject such as users.> expected, without an empty part
bucket: "a.b": a-z, A-Z, 0-9, '_' and '-' expected
group: "Mine": a-z, 0-9, '.' and '-' expected, found 'M'
nkey_file: given beside token; one way to log in expected
username: missing beside a password
token_file: given beside token; one of them expected
nkey_file: options_test.go has no seed of a user, which begins with SU`
	if err := o.Validate(); err == nil || err.Error() != want {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

// The client splits addresses at commas, and its error would quote half of the password.
func TestAPasswordWithACommaIsRefusedAndNotQuoted(t *testing.T) {
	o := nats.Defaults()
	o.Stream, o.Address = "USERS", registry.Strings{"app:hush,hush@127.0.0.1:4222"}
	if err := o.Validate(); err == nil || strings.Contains(err.Error(), "hush") {
		t.Error(err)
	}
}

func TestASeedMayBeInAVariable(t *testing.T) {
	dir := t.TempDir()
	writeSecrets(t, dir)
	seed, _ := os.ReadFile(filepath.Join(dir, "seed"))
	t.Setenv("SEED", string(seed))
	o := nats.Defaults()
	o.NKeyFile = "${env.SEED}"
	if err := o.Validate(); err != nil && strings.Contains(err.Error(), "nkey_file") {
		t.Error(err)
	}
}
