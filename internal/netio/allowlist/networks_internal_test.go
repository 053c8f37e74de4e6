package allowlist

import (
	"net/netip"
	"strings"
	"testing"
)

// Each row has addresses that a grant allows, and others that it does not.
func TestAddressesOfGrants(t *testing.T) {
	for text, row := range map[string]struct{ admitted, denied string }{
		"http://a.test": {
			"93.184.216.34 2606:2800:220:1::1 ::ffff:93.184.216.34",
			"127.0.0.1 127.9.9.9 ::1 0.0.0.0 0.1.2.3 :: 10.0.0.1 172.16.0.1 172.31.255.255 192.168.1.1 100.64.0.1 100.100.100.200 169.254.169.254 " +
				"168.63.129.16 fe80::1 fe80::1%lo fd00:ec2::254 fc00::1 ff02::1 224.0.0.1 255.255.255.255 240.0.0.1 192.0.0.192 198.18.0.1 " +
				"::ffff:127.0.0.1 ::ffff:169.254.169.254 ::127.0.0.1 64:ff9b::7f00:1 2002:7f00:1:: 2001::1",
		},
		"http://a.test 10.0.0.0/8": {"10.0.0.1 10.255.255.255 ::ffff:10.0.0.1", "11.0.0.1 93.184.216.34 127.0.0.1 192.168.1.1"},
		"http://a.test 0.0.0.0/0":  {"93.184.216.34 10.0.0.1", "127.0.0.1 169.254.169.254 169.254.0.23 0.0.0.0 224.0.0.1 255.255.255.255 168.63.129.16 100.100.100.200 192.0.0.192 ::1 2606:2800:220:1::1"},
		"http://a.test ::/0": {"2606:2800:220:1::1 fc00::1 fd20:ce::1 64:ff9b::5db8:d822 2002:5db8:d822::1", "::1 :: fe80::1 fe80::a9fe:a9fe ff02::1 10.0.0.1 ::ffff:127.0.0.1 " +
			"fd00:ec2::254 fd00:ec2::23 fd20:ce::254 fd00:100::100:200 fd00:c1::a9fe:a9fe fd00:a9fe:a9fe::1 fd00:42::42 " +
			"64:ff9b::a9fe:a9fe 64:ff9b::6464:64c8 64:ff9b:1::7f00:1 2002:a9fe:a9fe::1 ::169.254.169.254"},
		"http://a.test 64:ff9b::/96":              {"64:ff9b::5db8:d822", "64:ff9b::a9fe:a9fe 64:ff9b::a83f:8110"},
		"http://a.test 64:ff9b::a9fe:a9fe/128":    {"64:ff9b::a9fe:a9fe", "64:ff9b::a9fe:a9fd"},
		"http://a.test 100.64.0.0/10":             {"100.64.0.1 100.100.100.201", "100.100.100.200"},
		"http://a.test 100.100.100.200/32":        {"100.100.100.200", "100.100.100.201"},
		"http://a.test fc00::/7":                  {"fd12::1", "fd00:ec2::254"},
		"http://a.test 127.0.0.0/8":               {"127.0.0.1", "10.0.0.1 ::1"},
		"http://a.test 126.0.0.0/7":               {"126.0.0.1", "127.0.0.1"},
		"http://a.test 169.254.169.254/32":        {"169.254.169.254", "169.254.169.253"},
		"http://127.0.0.1:80":                     {"127.0.0.1", "127.0.0.2 10.0.0.1"},
		"http://[fe80::1]":                        {"fe80::1 fe80::1%eth0", "fe80::2"},
		"http://[::ffff:10.0.0.1]":                {"10.0.0.1", "10.0.0.2"},
		"http://a.test 10.0.0.0/8 192.168.0.0/16": {"10.1.1.1 192.168.7.7", "172.16.0.1"},
	} {
		g, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, addr := range strings.Fields(row.admitted) {
			if !g.admits(netip.MustParseAddr(addr)) {
				t.Errorf("%s does not admit %s", text, addr)
			}
		}
		for _, addr := range strings.Fields(row.denied) {
			if g.admits(netip.MustParseAddr(addr)) {
				t.Errorf("%s admits %s", text, addr)
			}
		}
	}
}
