// Package bind runs a real BIND for a test.
package bind

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Zone is the domain that a [Server] serves.
const Zone = "corp.test."

// A Server is a real name server on the loopback, whose zone takes updates.
type Server struct {
	*testkit.Process
	Address string
	t       testing.TB
	zone    string // the file
}

// Start starts a server with an empty zone, and waits until it answers.
func Start(t testing.TB) *Server {
	t.Helper()
	dir, port := t.TempDir(), testkit.Ports(t, 1)[0]
	b := &Server{Address: "127.0.0.1:" + port, t: t, zone: filepath.Join(dir, "zone")}
	testkit.WriteFile(t, filepath.Join(dir, "named.conf"), fmt.Sprintf(`
options {
	directory %q; pid-file none; session-keyfile none; listen-on port %s {127.0.0.1;}; listen-on-v6 {none;};
	recursion no; dnssec-validation no; notify no; check-names primary ignore;
};
controls {};
zone %q {type primary; file "zone"; allow-update {127.0.0.1;};};
`, dir, port, Zone))
	b.Process = testkit.NewProcess(t, testkit.Installed(t, "resolvers", "named"), "-g", "-n", "1", "-c", filepath.Join(dir, "named.conf"))
	b.Reset()
	return b
}

// Reset starts the server anew, with an empty zone.
func (b *Server) Reset() {
	b.Kill()
	_ = os.Remove(b.zone + ".jnl")
	testkit.WriteFile(b.t, b.zone, "$TTL 1\n@ SOA ns admin 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\n")
	b.Start()
	b.Await("BIND takes updates", func() error { return b.Update([]string{"none"}) })
}

// Update deletes all records of some names and adds others, in one step. Names count
// from the zone, and records are lines of its file.
func (b *Server) Update(names []string, records ...string) error {
	m := new(dns.Msg).SetUpdate(Zone)
	for _, name := range names {
		m.RemoveName([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: name + "." + Zone}}})
	}
	for _, line := range records {
		rr, err := dns.NewRR("$ORIGIN " + Zone + "\n" + line)
		if err != nil {
			return err
		}
		m.Insert([]dns.RR{rr})
	}
	m.Compress = true
	answer, _, err := (&dns.Client{Net: "tcp", Timeout: testkit.Patience}).Exchange(m, b.Address)
	if err == nil && answer.Rcode != dns.RcodeSuccess {
		err = fmt.Errorf("the update got %s", dns.RcodeToString[answer.Rcode])
	}
	return err
}
