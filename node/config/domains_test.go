package config

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const ownAuthority = "acme: {directory: \"https://127.0.0.1:1/dir\"}\n"

func TestADomainGivesAMirrorTheUsualPorts(t *testing.T) {
	for listen, want := range map[string]string{"": "[shop.example] :443 :80", "[::1]:8443": "[shop.example] [::1]:8443 [::1]:80"} {
		cfg, warnings, err := Source{File: "edgecache.yaml", Origin: Origin{Address: "http://127.0.0.1:1", Profile: "site", Listen: listen, Domains: []string{"Shop.Example."}}}.Parse([]byte(ownAuthority))
		if err != nil || len(warnings) > 0 {
			t.Fatal(err, warnings)
		}
		if o := cfg.Registries[0].Mirror(); fmt.Sprint(o.Domains, " ", o.Listen, " ", o.ListenRedirect) != want {
			t.Errorf("got %v %s %s, want %s", o.Domains, o.Listen, o.ListenRedirect, want)
		}
	}
}

func TestAWrongDomainIsRefused(t *testing.T) {
	cert := testkit.NewAuthority(t, "ca", func(c *x509.Certificate) { c.DNSNames = []string{"*.shop.example"} })
	files := fmt.Sprintf("listen_tls: {cert: %q, key: %q}", cert.CertFile, cert.KeyFile)
	other := func(keys string) string {
		return `  - {name: n, type: http, address: "https://127.0.0.1:1", ` + keys + "}\n"
	}
	for _, c := range []struct{ keys, rest, want string }{
		{`domains: ["https://jo:s3cret@shop.example/"]`, "", "registries[0].domains[0]: a name expected, like shop.example; no URL"},
		{`domains: [shop.example, "*.shop.example"]`, "", `domains[1]: "*.shop.example" is a wildcard`},
		{`domains: ["shop.example:443"]`, "", "the port belongs in listen"},
		{`domains: ["192.0.2.1"]`, "", "is an address"},
		{`domains: ["[::1]"]`, "", "is an address"},
		{`domains: [bücher.example]`, "", "which is xn--bcher-kva.example"},
		{`domains: [xn--bcher-kva.example]`, "", ""},
		{`domains: [shop]`, "", "a full name of letters"},
		{`domains: [shop..example]`, "", "a full name of letters"},
		{`domains: [my_shop.example]`, "", "a full name of letters"},
		{`domains: [-shop.example]`, "", "a full name of letters"},
		{`domains: ["shop.example www.shop.example"]`, "", "a full name of letters"},
		{`domains: [` + strings.Repeat("a.", 100) + `example]`, "", "at most 200 characters"},
		{`domains: [shop.example, SHOP.example]`, "", "in the list already"},
		{`domains: [shop.example]`, `node: {data_dir: ""}` + "\n", "set node.data_dir or listen_tls"},
		{`domains: [www.shop.example], ` + files, `node: {data_dir: ""}` + "\n", ""},
		{`domains: [shop.example], ` + files, "", `does not cover "shop.example", but only ["*.shop.example"]`},
		{`listen_redirect: ":80"`, "", "listen_redirect: it leads clients to domains"},
		{`domains: [shop.example], listen_redirect: "80"`, "", `listen_redirect: "80": host:port expected`},
		{`domains: [shop.example], listen_redirect: ":7400"`, "", "listen_redirect: :7400 collides with http.listen"},
		{`domains: [shop.example]`, other(`listen: ":80"`), "127.0.0.1:80 collides with registries.n.listen"},
		{`domains: [shop.example]`, other(`listen: "127.0.0.1:8081", domains: [blog.example]`), ""},
		{`domains: [shop.example]`, other(`listen: "127.0.0.1:8081", domains: [www.shop.example], ` + files), ""},
		{`domains: [shop.example]`, other(`listen: "127.0.0.1:8081", domains: [shop.example]`), "registries.m answers to shop.example"},
		{`domains: [shop.example]`, other(`listen: "127.0.0.1:8082", domains: [shop.example]`), `registries.m has "shop.example" too`},
		{`domains: [shop.example]`, other(`listen: "127.0.0.1:8081", server_names: [a]`), "only one of the two has TLS"},
	} {
		_, _, err := parseMirror(c.keys, c.rest+ownAuthority)
		text := fmt.Sprint(err)
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(text, c.want) || !strings.Contains(text, "1 mistake") || strings.Contains(text, "s3cret")) {
			t.Errorf("%s %s: got %v, want %q", c.keys, c.rest, err, c.want)
		}
	}
}

func TestANameThatWillGetNoCertificateIsAWarning(t *testing.T) {
	for _, c := range []struct{ keys, rest, want string }{
		{`domains: [shop.example]`, "", "shop.example gets no certificate: the name is reserved"},
		{`domains: [shop.example], server_names: [www.shop.example]`, ownAuthority, "server_names: no certificate covers these names"},
	} {
		if _, warnings, err := parseMirror(c.keys, c.rest); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], c.want) {
			t.Errorf("%s: got %q, %v, want %q", c.keys, warnings, err, c.want)
		}
	}
}
