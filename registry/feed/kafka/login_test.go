package kafka_test

import (
	"context"
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

// writeTemp writes a file, and returns its path.
func writeTemp(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestLoginsOverTLS(t *testing.T) {
	t.Parallel()
	ca := testkit.NewAuthority(t, "broker")
	b, err := kafkatest.InMemory(t.TempDir(), kfake.TLS(&tls.Config{Certificates: []tls.Certificate{ca.TLS}}), kfake.SeedTopics(1, "users"), kfake.EnableSASL(),
		kfake.Superuser("PLAIN", "reader", "pass"), kfake.Superuser("SCRAM-SHA-256", "reader-256", "pass"), kfake.Superuser("SCRAM-SHA-512", "reader-512", "pass"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Kill() })
	file := writeTemp(t, "password", "pass\r\n")
	for _, c := range []struct {
		name string
		o    kafka.Options
		want string // the error; "": none
	}{
		{"plain", kafka.Options{SASL: "plain", Username: "reader", Password: "pass"}, ""},
		{"scram-256", kafka.Options{SASL: "scram-sha-256", Username: "reader-256", PasswordFile: file}, ""},
		{"scram-512", kafka.Options{SASL: "scram-sha-512", Username: "reader-512", PasswordFile: file}, ""},
		{"wrong", kafka.Options{SASL: "plain", Username: "reader", Password: "word"}, "refuses the login"},
		{"none", kafka.Options{}, "is SASL missing?"},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.o.Topic, c.o.Name, c.o.TLS.CA = registry.Strings{"users"}, c.name, ca.CertFile
			r := follow(t, b, c.o)
			if c.want == "" {
				r.lives(t)
			} else if err := r.ended(t); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v", err)
			}
		})
	}
	plain := follow(t, b, kafka.Options{Topic: registry.Strings{"users"}})
	if err := plain.ended(t); err == nil || strings.Contains(err.Error(), context.DeadlineExceeded.Error()) {
		t.Errorf("without TLS: %v", err)
	}
}

func TestOneOfSeveralTopicsIsForbidden(t *testing.T) {
	t.Parallel()
	may := func(of kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) kfake.ACL {
		return kfake.ACL{Resource: of, Name: name, Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, Allow: true}
	}
	b, err := kafkatest.InMemory(t.TempDir(), kfake.SeedTopics(1, "users", "salaries"), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.User("PLAIN", "reader", "pass", may(kmsg.ACLResourceTypeTopic, "users", kmsg.ACLOperationRead),
			may(kmsg.ACLResourceTypeGroup, "edgecache-kafka", kmsg.ACLOperationRead)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Kill() })
	r := begin(t, b, kafka.Options{Topic: registry.Strings{"users", "salaries"}, Group: "edgecache-kafka", SASL: "plain", Username: "reader", Password: "pass"})
	const want = "topic salaries: the user needs the rights to describe and read the topic"
	r.await(t, want, func(r *reader) bool { return strings.HasPrefix(r.trouble, want) && r.cause == fault.Credential })
	denied := follow(t, b, kafka.Options{Topic: registry.Strings{"users"}, Group: "other", SASL: "plain", Username: "reader", Password: "pass"})
	if err := denied.ended(t); err == nil || !strings.Contains(err.Error(), "group other: the user needs the right to read the group") {
		t.Errorf("got %v", err)
	}
}

func TestARefusedLoginHasItsCauseWhateverTheBrokerSays(t *testing.T) {
	t.Parallel()
	b, err := kafkatest.InMemory(t.TempDir(), kfake.SeedTopics(1, "users"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "reader", "pass"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Kill() })
	err = follow(t, b, kafka.Options{Topic: registry.Strings{"users"}, SASL: "oauthbearer", Token: "made-up"}).ended(t)
	if cause := fault.CauseOf(testkit.Wordless(err)); cause != fault.Credential {
		t.Errorf("%v has the cause %q", err, cause)
	}
}
