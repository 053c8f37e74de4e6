package allowlist_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

func TestASocketNeedsItsGrantAndItsAddress(t *testing.T) {
	grants, n, err := allowlist.ParseAllow("allow", []string{
		"http://web.test:80 10.0.0.0/8", "tcp://zk.test:2181 10.0.0.0/8", "tls://db.test:5432 10.1.0.0/16", "tcp://db.test:5432 10.2.0.0/16",
		"tls://*.safe.test:1", "tcp://127.0.0.1:7", "unix:///run/a b.sock",
	})
	if err != nil || len(grants) != 1 {
		t.Fatal(grants, err)
	}
	for _, c := range []struct{ socket, address, denial string }{
		{"tcp://ZK.test.:2181", "10.0.0.1:2181", ""},
		{"tls://zk.test:2181", "10.0.0.1:2181", ""},
		{"tcp://zk.test:2181", "127.0.0.1:2181", "no entry of allow grants"},
		{"tcp://zk.test:2182", "10.0.0.1:2182", `allow: ["tcp://zk.test:2182"] would`},
		{"tcp://web.test:80", "10.0.0.1:80", "not among"},
		{"tls://db.test:5432", "10.1.0.1:5432", ""},
		{"tcp://db.test:5432", "10.1.0.1:5432", "no entry of allow grants"},
		{"tls://a.safe.test:1", "203.0.113.1:1", ""},
		{"tls://a.safe.test:1", "10.0.0.1:1", "no entry of allow grants"},
		{"tcp://a.safe.test:1", "203.0.113.1:1", "not among"},
		{"tcp://0x7f.1:7", "127.0.0.1:7", ""},
		{"unix:///run/a b.sock", "", ""},
		{"unix:///run/other.sock", "", `allow: ["unix:///run/other.sock"] would`},
	} {
		u, err := allowlist.ParseSocket(c.socket)
		if err == nil {
			err = n.AllowSocket(u)
		}
		if err == nil && c.address != "" {
			err = n.AllowAddress(u, c.address)
		}
		if (err == nil) != (c.denial == "") || err != nil && !strings.Contains(err.Error(), c.denial) {
			t.Errorf("%s at %s: %v, want %q", c.socket, c.address, err, c.denial)
		}
	}
}

func TestWrongEntriesForSocketsAndNamesAreRefused(t *testing.T) {
	for _, entry := range []string{"tcp://zk", "tcp://zk:1/path", "tcp://u:hidden@zk:1", "tls://zk:1 10.0.0.0", "tcp://z*k:1", "tcp:zk:1",
		"unix://run/a", "unix:///run/../a", "dns:", "dns://a.test", "dns:a.*.test", "dns:a.test 10.0.0.0/8"} {
		if _, _, err := allowlist.ParseAllow("allow", []string{entry}); err == nil || !strings.HasPrefix(err.Error(), "allow[0]: ") || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v", entry, err)
		}
	}
}

func TestANameNeedsItsGrant(t *testing.T) {
	_, n, err := allowlist.ParseAllow("allow", []string{"dns:*.Corp.test.", "dns:one.test"})
	if err != nil {
		t.Fatal(err)
	}
	for name, allowed := range map[string]bool{"_a._tcp.corp.TEST.": true, "corp.test": false, "evilcorp.test": false, "one.test": true, "a.one.test": false} {
		if err := n.AllowName(name); (err == nil) != allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}
