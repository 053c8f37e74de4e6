package redis_test

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

func write(t testing.TB, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// certificate writes a certificate for 127.0.0.1 that is its own authority, and
// its key.
func certificate(t testing.TB) (cert, key string) {
	t.Helper()
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	private, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	return write(t, filepath.Join(dir, "cert.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}))),
		write(t, filepath.Join(dir, "key.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
}

func TestWaysToAServer(t *testing.T) {
	cert, key := certificate(t)
	ports := testkit.Ports(t, 1)
	socket := filepath.Join(t.TempDir(), "socket")
	s := start(t, "--unixsocket", socket, "--tls-port", ports[0], "--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no")
	s.do("SET k in-0")
	s.do("SELECT 1")
	s.do("SET k in-1")
	secure := "127.0.0.1:" + ports[0]
	for _, c := range []struct {
		name, want string
		change     func(o *redis.Options)
	}{
		{"a host and a port", "in-0", func(o *redis.Options) {}},
		{"a URL", "in-0", func(o *redis.Options) { o.Address = registry.Strings{"redis://" + s.address} }},
		{"a socket", "in-0", func(o *redis.Options) { o.Address = registry.Strings{socket} }},
		{"the URL of a socket", "in-0", func(o *redis.Options) { o.Address = registry.Strings{"unix://" + socket} }},
		{"TLS", "in-0", func(o *redis.Options) {
			o.Address, o.TLS.CA = registry.Strings{secure}, cert
		}},
		{"TLS without an authority", "x509: ", func(o *redis.Options) { o.Address = registry.Strings{"rediss://" + secure} }},
		{"another database", "in-1", func(o *redis.Options) { o.Database = 1 }},
		{"two addresses without a cluster", "several addresses are those of a cluster; for sentinels, set sentinel.master", func(o *redis.Options) {
			o.Address = registry.Strings{s.address, "localhost" + s.address[len("127.0.0.1"):]}
		}},
		{"no sentinel", "the server at address is no sentinel", func(o *redis.Options) { o.Sentinel.Master = "users" }},
		{"a database that is not there", "DB index is out of range", func(o *redis.Options) { o.Database = 1000 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			rec, err := lookup(t, s.open(c.change), "k", nil)
			if err == nil && string(rec.Document) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %+v, %v; want %s", rec, err, c.want)
			}
		})
	}
}

func TestAPasswordCanBeRenewed(t *testing.T) {
	s := start(t)
	file := write(t, filepath.Join(t.TempDir(), "password"), "first\n")
	s.do("ACL SETUSER edgecache on >first ~* +@all")
	s.do("SET k v")
	src := s.open(func(o *redis.Options) { o.Username, o.PasswordFile = "edgecache", file })
	if _, err := lookup(t, src, "k", nil); err != nil {
		t.Fatal(err)
	}
	s.do("ACL SETUSER edgecache resetpass >second")
	s.do("CLIENT KILL USER edgecache")
	testkit.Until(t, "the old password is refused", func() bool {
		_, err := lookup(t, src, "k", nil)
		if err != nil && strings.Contains(err.Error(), "first") {
			t.Fatalf("the error has the password: %v", err)
		}
		return err != nil && strings.Contains(err.Error(), "the server refuses the username or the password")
	})
	follower := s.open(func(o *redis.Options) { o.Username, o.PasswordFile = "edgecache", file })
	if err := follow(t, follower); err == nil {
		t.Error("the follower got in with the old password")
	}
	write(t, file, "second\n")
	if err := follow(t, follower); err != nil {
		t.Errorf("the follower with the new password: %v", err)
	}
	testkit.Until(t, "the new password is read", func() bool {
		_, err := lookup(t, src, "k", nil)
		return err == nil
	})
}

// A replica without its master answers, but what it has is getting old.
func TestAReplicaThatIsCutOffSaysHowOldItsAnswerIs(t *testing.T) {
	master := start(t, "--repl-diskless-sync-delay", "0")
	master.do("SET k v")
	host, port, _ := strings.Cut(master.address, ":")
	replica := start(t, "--replicaof", host+" "+port)
	src := replica.open(nil)
	testkit.Until(t, "the replica has the data", func() bool {
		_, err := lookup(t, src, "k", nil)
		return err == nil
	})
	master.kill()
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	testkit.Until(t, "the answer is old", func() bool {
		call, age := registry.Aging(ctx)
		rec, err := src.Lookup(call, "k", nil)
		return err == nil && string(rec.Document) == "v" && age() >= time.Second
	})
	if _, err := src.Lookup(ctx, "k", nil); err == nil || !strings.Contains(err.Error(), "the replica lost its master") {
		t.Errorf("nobody would see the age, and the answer is %v", err)
	}
}

func TestACallEndsWithItsContextWhileTheServerHangs(t *testing.T) {
	silent := relay.Start(t, testkit.Address(t), testkit.Address(t))
	silent.Set(relay.Hung)
	o := redis.Defaults()
	o.Address, o.Timeout = registry.Strings{silent.Address}, 100*time.Millisecond
	src, err := redis.New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = src.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if _, err := src.Lookup(ctx, "k", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}
