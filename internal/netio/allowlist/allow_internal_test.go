package allowlist

import (
	"net/url"
	"strings"
	"testing"
)

func rulesOf(t *testing.T, wanted []string, allow ...string) *Rules {
	t.Helper()
	granted, err := ParseList("allow", allow)
	if err != nil {
		t.Fatal(err)
	}
	r, err := NewRules(wanted, granted)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// An origin that is not granted is denied in each form of its address. The
// error names the usual form.
func TestRequestsToOriginsThatAreNotGranted(t *testing.T) {
	r := rulesOf(t, []string{Any}, "http://registry.example.com", "http://localhost:8080", "http://*.example.com:8080")
	for at, origin := range map[string]string{
		"http://127.0.0.1:8080/":                   "http://127.0.0.1:8080",
		"https://localhost:8080/":                  "https://localhost:8080",
		"http://[::1]:8080/":                       "http://[::1]:8080",
		"http://[0::0:1]:8080/":                    "http://[::1]:8080",
		"http://[::]:8080/":                        "http://[::]:8080",
		"http://0.0.0.0:8080/":                     "http://0.0.0.0:8080",
		"http://[::ffff:7f00:1]:8080/":             "http://127.0.0.1:8080",
		"http://169.254.169.254/latest/meta-data/": "http://169.254.169.254",
		"http://[fd00:ec2::254]/":                  "http://[fd00:ec2::254]",
		"http://[fe80::1]/":                        "http://[fe80::1]",
		"http://[fe80::1%25lo]:8080/":              "http://[fe80::1]:8080",
		"http://Evil.EXAMPLE.com.:81/":             "http://evil.example.com:81",
		"http://127.0.0.1.example.com.:80/":        "http://127.0.0.1.example.com:80",
		"http://example.com:8080/":                 "http://example.com:8080",
		"http://evilexample.com:8080/":             "http://evilexample.com:8080",
		"http://registry.example.com:81/":          "http://registry.example.com:81",
		// These are names or malformed, and not other forms of an address.
		"http://256.0.0.1/": "http://256.0.0.1", "http://127.0.0.08/": "http://127.0.0.08", "http://1.2.3.4.5/": "http://1.2.3.4.5", "http://4294967296/": "http://4294967296",
		"http://0x7f.0.0.1.example.com/": "http://0x7f.0.0.1.example.com", "http://127.256.1/": "http://127.256.1", "http://0x/": "http://0x", "http://1_0/": "http://1_0",
		"http://-1/": "http://-1", "http://0b1/": "http://0b1",
	} {
		u, err := url.Parse(at)
		if err != nil {
			t.Fatal(err)
		}
		want := origin + " is not among what the operator allows: allow: [\"" + origin + "\"] would grant it"
		for range 2 { // a denied origin must not be remembered as allowed
			if err := r.AllowRequest(u); err == nil || err.Error() != want {
				t.Errorf("%s: %v, want %s", at, err, want)
			}
		}
	}
}

func TestRequestsThatAreAllowed(t *testing.T) {
	r := rulesOf(t, []string{"http://*.example.com", "http://10.0.0.1"}, "http://registry.example.com", "http://other.test", "http://*.example.com", "http://10.0.0.1")
	for at, host := range map[string]string{
		"http://registry.example.com/x": "registry.example.com", "http://A.example.com:80/": "A.example.com:80",
		"http://10.1/": "10.0.0.1", "http://0x0a000001:80/": "10.0.0.1:80",
	} {
		for range 2 { // the second time, the origin is remembered
			u, err := url.Parse(at)
			if err != nil {
				t.Fatal(err)
			}
			if err := r.AllowRequest(u); err != nil || u.Host != host {
				t.Errorf("%s: %v, dialled as %s, want %s", at, err, u.Host, host)
			}
		}
	}
	u := &url.URL{Scheme: "http", Host: "other.test"}
	if err := r.AllowRequest(u); err == nil || !strings.Contains(err.Error(), "http://other.test is not among what its manifest wants") {
		t.Errorf("what the operator alone names: %v", err)
	}
}

// A name may resolve to any address, so each address is checked.
func TestAddressesThatAHostResolvesTo(t *testing.T) {
	r := rulesOf(t, []string{Any}, "http://rebind.test", "http://inner.test 10.0.0.0/8")
	for _, row := range [...]struct{ host, address, want string }{
		{"rebind.test:80", "203.0.113.1:80", ""},
		{"rebind.test:80", "127.0.0.1:80", "rebind.test is at 127.0.0.1, which no entry of allow grants: \"http://rebind.test 127.0.0.1/32\" would"},
		{"Rebind.test.:80", "[::ffff:169.254.169.254]:80", "rebind.test is at 169.254.169.254, which no entry"},
		{"rebind.test:80", "[fe80::1%eth0]:80", "rebind.test is at fe80::1, which no entry"},
		{"rebind.test:81", "203.0.113.1:81", "no entry of allow grants"},
		{"inner.test:80", "10.1.2.3:80", ""},
		{"inner.test:80", "203.0.113.1:80", "\"http://inner.test 10.0.0.0/8 203.0.113.1/32\" would"},
		{"inner.test:80", "/run/socket", "address /run/socket is not understood"},
	} {
		err := r.AllowAddress(row.host, row.address)
		if (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s at %s: %v, want %q", row.host, row.address, err, row.want)
		}
	}
}

// What somebody published may lead anywhere on the public internet, but into a
// private network only where the operator says so.
func TestPublishedURLs(t *testing.T) {
	granted, err := ParseList("allow", []string{"http://inner.test:8080 10.0.0.0/8"})
	if err != nil {
		t.Fatal(err)
	}
	r := Public(granted)
	for _, row := range [...]struct{ url, address, want string }{
		{"https://a.test/card.json", "203.0.113.1:443", ""},
		{"https://a.test:8443/", "203.0.113.1:8443", ""},
		{"http://inner.test:8080/", "10.1.2.3:8080", ""},
		{"http://a.test/", "", `http://a.test is not among what the operator allows: allow: ["http://a.test"] would`},
		{"https://a.test/", "127.0.0.1:443", `a.test is at 127.0.0.1, which no entry of allow grants: "https://a.test 127.0.0.1/32" would`},
		{"https://a.test:8443/", "10.1.2.3:8443", `"https://a.test:8443 10.1.2.3/32" would`},
		{"https://a.test/", "169.254.169.254:443", "which no entry of allow grants"},
		{"https://127.1/", "127.0.0.1:443", "which no entry of allow grants"},
		{"https://[::1]/", "[::1]:443", `"https://[::1] ::1/128" would`},
		{"http://inner.test:8080/", "203.0.113.1:8080", `"http://inner.test:8080 10.0.0.0/8 203.0.113.1/32" would`},
		{"http://inner.test:8080/", "192.168.0.1:8080", `"http://inner.test:8080 10.0.0.0/8 192.168.0.1/32" would`},
	} {
		u, err := url.Parse(row.url)
		if err != nil {
			t.Fatal(err)
		}
		err = r.AllowRequest(u)
		if err == nil && row.address != "" {
			port := ":" + portOf(u)
			err = r.AllowAddress(strings.TrimSuffix(u.Host, port)+port, row.address)
		}
		if (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s at %s: %v, want %q", row.url, row.address, err, row.want)
		}
	}
}
