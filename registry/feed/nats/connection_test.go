package nats_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/nats"
	"github.com/edgecache/edgecache/registry/feed/nats/natstest"
)

// What a user needs who reads the stream USERS, as docs/connect/feeds.md has it, and what
// it needs to create the bucket.
const (
	rights = `"$JS.API.STREAM.INFO.USERS", "$JS.API.CONSUMER.*.USERS.>", "$JS.API.CONSUMER.MSG.NEXT.USERS.>",
		"$JS.API.STREAM.INFO.KV_edgecache", "$JS.API.DIRECT.GET.KV_edgecache.>", "$KV.edgecache.>"`
	create = `, "$JS.API.INFO", "$JS.API.STREAM.CREATE.KV_edgecache"`
)

// writeSecrets writes the files seed and password, and returns the public key of the
// seed.
func writeSecrets(t *testing.T, dir string) (public string) {
	t.Helper()
	key, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	seed, err := key.Seed()
	if err != nil {
		t.Fatal(err)
	}
	if public, err = key.PublicKey(); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"seed": string(seed), "password": "pass\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return public
}

func TestLogins(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	public := writeSecrets(t, dir)
	may := func(publish string) string {
		return fmt.Sprintf(`permissions: {publish: [%s], subscribe: ["_INBOX.>"]}`, publish)
	}
	s := natstest.Open(t, fmt.Sprintf(`authorization: {users: [{user: admin, password: admin}, {user: creator, password: pass, %s},
		{user: reader, password: pass, %s}, {nkey: %s, %[2]s}, {user: stranger, password: pass, %[4]s}]}`,
		may(rights+create), may(rights), public, may(`"$JS.API.STREAM.INFO.USERS"`)), client.UserInfo("admin", "admin"))
	s.Stream(users())
	creator := options(s)
	creator.Username, creator.Password = "creator", "pass"
	listen(t, creator).hears("lost")
	for _, c := range []struct {
		name  string
		login func(o *nats.Options)
		want  string // the error; "": none
	}{
		{"password", func(o *nats.Options) { o.Username, o.Password = "reader", "pass" }, ""},
		{"password in a file", func(o *nats.Options) { o.Username, o.PasswordFile = "reader", filepath.Join(dir, "password") }, ""},
		{"nkey", func(o *nats.Options) { o.NKeyFile = filepath.Join(dir, "seed") }, ""},
		{"wrong password", func(o *nats.Options) { o.Username, o.Password = "reader", "word" }, "Authorization Violation"},
		{"none", func(o *nats.Options) {}, "Authorization Violation"},
		{"no rights", func(o *nats.Options) { o.Username, o.Password = "stranger", "pass" }, `Permissions Violation for Publish to "$JS.API.STREAM.INFO.KV_edgecache"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			o := options(s)
			o.DefaultGroup = strings.ReplaceAll(c.name, " ", "-")
			c.login(&o)
			l := listen(t, o)
			if c.want == "" {
				l.hears("lost")
				return
			}
			l.says(c.want)
			f, err := nats.New(o)
			if err == nil {
				err = f.Follow(t.Context(), func(registry.Batch) (bool, error) { return true, nil })
			}
			if cause := fault.CauseOf(testkit.Wordless(err)); cause != fault.Credential {
				t.Errorf("%v has the cause %q", err, cause)
			}
		})
	}
}

func TestAServerThatIsKilledComesBack(t *testing.T) {
	t.Parallel()
	s := natstest.Open(t, "")
	s.Stream(users())
	l := listen(t, options(s))
	l.hears("lost")
	s.Say("users.1", "")
	l.hears("lost", "1")
	s.Kill()
	l.says(s.URL() + ": dial tcp")
	s.Start()
	s.Say("users.2", "")
	l.hears("lost", "1", "2")

	s.Kill()
	s.Wipe()
	s.Start()
	l.says("stream not found")
	s.Stream(users())
	l.hears("lost", "1", "2", "lost")
	s.Say("users.3", "")
	l.hears("lost", "1", "2", "lost", "3")
}
