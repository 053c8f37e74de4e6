package node

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEachMemberSeesACertificateThatEndsUntilItsFileIsReplaced(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	ca := testkit.NewAuthority(t, "fleet")
	next, ending := ca.Issue(t, "client"), ca.Issue(t, "client", func(c *x509.Certificate) {
		c.NotBefore, c.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 29)
	})
	address := "127.0.0.1:" + testkit.Ports(t, 1)[0]
	one := openFleetNode(t, "one", fmt.Sprintf("%sgossip: {peer_listen: %q, join: [%[2]q]}\n"+
		"registries: [{name: api, type: http, address: \"https://127.0.0.1:1\", listen: \"127.0.0.1:0\", credentials: separate, tls: {cert: %s, key: %s}}]\n",
		openPort, address, ending.CertFile, ending.KeyFile))
	want := "certificate " + ending.CertFile + " (registries.api.tls.cert) expires on "
	testkit.Eventually(t, "a single member with no other fault", func() error {
		if s := one.Status(); !s.Ready || len(s.Degraded) != 1 || !strings.HasPrefix(s.Degraded[0], want) {
			return fmt.Errorf("ready: %v, degraded: %q", s.Ready, s.Degraded)
		}
		return nil
	})
	two := openFleetNode(t, "two", fmt.Sprintf("%sgossip: {peer_listen: \"127.0.0.1:0\", join: [%q]}\n", openPort, address))
	isSeen := func() bool { return strings.Contains(fmt.Sprint(two.Members()), want) }
	testkit.Until(t, "the warning on the other member", isSeen)
	testkit.WriteFile(t, ending.CertFile, string(next.CertPEM))
	testkit.WriteFile(t, ending.KeyFile, string(next.KeyPEM))
	testkit.Until(t, "the end of the warning", func() bool { return !isSeen() })
}
