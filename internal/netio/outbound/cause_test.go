package outbound_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestGosErrorsBecomePlainWordsWithARemedy(t *testing.T) {
	server := outbound.Server{Noun: "origin", Address: "ADDRESS", TLS: "TLS"}
	for _, tc := range []struct{ text, plain, remedy string }{
		{"http://10.0.0.1:80: dial tcp 10.0.0.1:80: connect: connection refused", "http://10.0.0.1:80: connection refused", "start the origin"},
		{"login: dial tcp [::1]:80: connect: connection refused", "login: connection refused ([::1]:80)", "correct ADDRESS"},
		{"dial tcp 10.0.0.1:80: connect: no route to host", "the network has no route to the host (10.0.0.1:80)", "repair the network"},
		{"http://a.test: dial tcp: lookup a.test on 10.0.0.2:53: no such host", "http://a.test: there is no such host", "correct the host"},
		{"dial tcp: lookup a.test on 10.0.0.2:53: read udp 10.0.0.3:9->10.0.0.2:53: i/o timeout",
			"the name server cannot resolve the host (lookup a.test on 10.0.0.2:53: read udp 10.0.0.3:9->10.0.0.2:53: i/o timeout)", "DNS"},
		{"http://a.test: context deadline exceeded", "http://a.test: no answer in time", "does not hang"},
		{"read tcp 10.0.0.3:9->10.0.0.1:80: i/o timeout", "no answer in time (10.0.0.1:80)", "does not hang"},
		{"no whole response in time: context deadline exceeded", "no whole response in time", "does not hang"},
		{"registry a: EOF", "registry a: it closed the connection", "restarting"},
		{"dial tcp 10.0.0.1:80: connect: network is unreachable", "the network has no route to the host (10.0.0.1:80)", "repair the network"},
		{"read tcp 10.0.0.3:9->10.0.0.1:80: read: connection reset by peer", "it closed the connection (10.0.0.1:80)", "restarting"},
		{"write tcp 10.0.0.3:9->10.0.0.1:80: write: broken pipe", "it closed the connection (10.0.0.1:80)", "restarting"},
		{"http: server gave HTTP response to HTTPS client", "it does not speak TLS", "the scheme"},
		{"http://a.test: unexpected EOF", "http://a.test: it closed the connection", "restarting"},
		{"registry a: a.json: unexpected EOF", "registry a: a.json: unexpected EOF", "start the origin"},
		{"tls: failed to verify certificate: x509: certificate signed by unknown authority",
			"its certificate is from an authority that this node does not trust (x509: certificate signed by unknown authority)", "TLS.ca"},
		{"x509: certificate is valid for b, not a; more", "its certificate is for another host (x509: certificate is valid for b, not a); more", "TLS.server_name"},
		{"x509: certificate has expired or is not yet valid: late", "its certificate is out of date (x509: certificate has expired or is not yet valid: late)", "clock"},
		{"remote error: tls: certificate required", "it demands a client certificate that it trusts (remote error: tls: certificate required)", "TLS.cert"},
		{"tls: first record does not look like a TLS handshake", "it does not speak TLS", "the scheme"},
		{"invalid character '<' looking for beginning of value", "the answer is HTML or XML, not JSON", "login page"},
		{"http://authentication.test: EOF", "http://authentication.test: it closed the connection", "restarting"},
		{"WRONGPASS no", "WRONGPASS no", "credentials"},
		{"the ACLs hide keys", "the ACLs hide keys", "credentials"},
		{"nothing is listed: use a token", "nothing is listed: use a token", "credentials"},
		{"HTTP status 403: no", "HTTP status 403: no", "credentials"},
		{"HTTP status 500: rpc: context deadline exceeded", "HTTP status 500: rpc: no answer in time", "the log of the origin"},
	} {
		for _, text := range []string{tc.text, tc.plain} {
			if got := outbound.Plain(text); got != tc.plain {
				t.Errorf("Plain(%q)\n= %q, want\n  %q", text, got, tc.plain)
			}
			if got := server.Remedy(text); !strings.Contains(got, tc.remedy) {
				t.Errorf("Remedy(%q) = %q, want %q", text, got, tc.remedy)
			}
		}
	}
}

func TestADescribedErrorHasNoLogin(t *testing.T) {
	if got, want := outbound.Describe(errors.New("http://jo:made-up@a.test: EOF")), "http://***@a.test: it closed the connection"; got != want {
		t.Errorf("Describe = %q, want %q", got, want)
	}
}
