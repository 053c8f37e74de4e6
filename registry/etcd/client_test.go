package etcd_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/etcd"
)

// protect makes etcd ask for a login. The user reader may read the services of
// go-micro, and the user web only one of them.
func protect(t testing.TB, c *clientv3.Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(c.RoleAdd(ctx, "root"))
	for role, prefix := range map[string]string{"reader": "/micro/registry/", "web": "/micro/registry/web/"} {
		must(c.RoleAdd(ctx, role))
		must(c.RoleGrantPermission(ctx, role, prefix, clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermRead)))
	}
	for _, user := range []string{"root", "reader", "web"} {
		must(c.UserAdd(ctx, user, user+"-password"))
		must(c.UserGrantRole(ctx, user, user))
	}
	must(c.AuthEnable(ctx))
}

func as(user, password string) func(*etcd.Options) {
	return func(o *etcd.Options) { o.Username, o.Password = user, password }
}

// fails expects an error that says what is wrong.
func fails(t testing.TB, err error, want string) *registry.UpstreamError {
	t.Helper()
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || !strings.Contains(err.Error(), want) {
		t.Fatalf("error %v, want an UpstreamError with %q", err, want)
	}
	return up
}

func TestRefusalsSayWhatIsMissing(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--auth-token-ttl", "1", "--bcrypt-cost", "4")
	c := s.writer()
	defer c.Close()
	put(t, c, pairOf(micro("/micro/registry/", "web", "a", "10.0.0.1:80"))...)
	protect(t, c)
	_, err := s.open().Lookup(t.Context(), "web", nil)
	fails(t, err, "username and password expected")
	_, err = s.open(as("reader", "wrong")).Lookup(t.Context(), "web", nil)
	fails(t, err, `etcd refuses the user "reader" or the password`)

	limited := s.open(as("web", "web-password"))
	if rec, err := limited.Lookup(t.Context(), "web", nil); describe(rec, err) != "a=10.0.0.1:80" {
		t.Fatal(describe(rec, err))
	}
	const missing = `the user "web" may not read all keys that begin with "/micro/registry/`
	_, err = limited.Lookup(t.Context(), "db", nil)
	if !fails(t, err, missing+`db/"`).NameOnly {
		t.Error("the error does not concern the name alone")
	}
	_, err = limited.List(t.Context())
	fails(t, err, missing+`"`)
	fails(t, limited.Watch(t.Context(), registry.Revision{}, nil, func(registry.Event) {}), missing+`"`)
}

func TestATokenAndAPasswordAreRenewed(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--auth-token-ttl", "1", "--bcrypt-cost", "4")
	c := s.writer()
	defer c.Close()
	put(t, c, pairOf(micro("/micro/registry/", "web", "a", "10.0.0.1:80"))...)
	protect(t, c)
	file := filepath.Join(t.TempDir(), "password")
	write := func(password string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("reader-password")
	source := s.open(func(o *etcd.Options) { o.Username, o.PasswordFile = "reader", file })
	lookup := func() error { _, err := source.Lookup(t.Context(), "web", nil); return err }
	for end := time.Now().Add(2500 * time.Millisecond); time.Now().Before(end); <-time.After(500 * time.Millisecond) {
		if err := lookup(); err != nil {
			t.Fatalf("after the token has ended: %v", err)
		}
	}
	root, err := clientv3.New(clientv3.Config{Endpoints: []string{s.client}, Username: "root", Password: "root-password"})
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if _, err := root.UserChangePassword(t.Context(), "reader", "new"); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the old password is refused", func() error {
		if lookup() == nil {
			return errors.New("the old login still works")
		}
		return nil
	})
	write("new")
	testkit.Eventually(t, "the new password is read", lookup)
}

func TestAnOutageIsDescribed(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	source := s.open(func(o *etcd.Options) { o.Timeout = 5 * time.Second })
	do(t, func(ctx context.Context) (int, error) {
		_, err := source.Lookup(ctx, "web", nil)
		if errors.Is(err, registry.ErrNotFound) {
			err = nil
		}
		return 0, err
	})
	s.Kill()
	address := strings.TrimPrefix(s.client, "http://")
	testkit.Eventually(t, "the outage is noticed", func() error {
		_, err := source.Lookup(t.Context(), "web", nil)
		if err == nil || err.Error() != "registry etcd: dial tcp "+address+": connect: connection refused" {
			return err
		}
		return nil
	})
}
