package outbound_test

import (
	"errors"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestGosErrorsBecomePlainWords(t *testing.T) {
	for _, tc := range []struct{ text, plain string }{
		{"http://10.0.0.1:80: dial tcp 10.0.0.1:80: connect: connection refused", "http://10.0.0.1:80: connection refused"},
		{"login: dial tcp [::1]:80: connect: connection refused", "login: connection refused ([::1]:80)"},
		{"dial tcp 10.0.0.1:80: connect: no route to host", "the network has no route to the host (10.0.0.1:80)"},
		{"http://a.test: dial tcp: lookup a.test on 10.0.0.2:53: no such host", "http://a.test: there is no such host"},
		{"dial tcp: lookup a.test on 10.0.0.2:53: read udp 10.0.0.3:9->10.0.0.2:53: i/o timeout",
			"the name server cannot resolve the host (lookup a.test on 10.0.0.2:53: read udp 10.0.0.3:9->10.0.0.2:53: i/o timeout)"},
		{"http://a.test: context deadline exceeded", "http://a.test: no answer in time"},
		{"read tcp 10.0.0.3:9->10.0.0.1:80: i/o timeout", "no answer in time (10.0.0.1:80)"},
		{"no whole response in time: context deadline exceeded", "no whole response in time"},
		{"registry a: EOF", "registry a: it closed the connection"},
		{"dial tcp 10.0.0.1:80: connect: network is unreachable", "the network has no route to the host (10.0.0.1:80)"},
		{"read tcp 10.0.0.3:9->10.0.0.1:80: read: connection reset by peer", "it closed the connection (10.0.0.1:80)"},
		{"write tcp 10.0.0.3:9->10.0.0.1:80: write: broken pipe", "it closed the connection (10.0.0.1:80)"},
		{"http: server gave HTTP response to HTTPS client", "it does not speak TLS"},
		{"http://a.test: unexpected EOF", "http://a.test: it closed the connection"},
		{"registry a: a.json: unexpected EOF", "registry a: a.json: unexpected EOF"},
		{"tls: failed to verify certificate: x509: certificate signed by unknown authority",
			"its certificate is from an authority that this node does not trust (x509: certificate signed by unknown authority)"},
		{"x509: certificate is valid for b, not a; more", "its certificate is for another host (x509: certificate is valid for b, not a); more"},
		{"x509: certificate has expired or is not yet valid: late", "its certificate is out of date (x509: certificate has expired or is not yet valid: late)"},
		{"remote error: tls: certificate required", "it demands a client certificate that it trusts (remote error: tls: certificate required)"},
		{"tls: first record does not look like a TLS handshake", "it does not speak TLS"},
		{"invalid character '<' looking for beginning of value", "the answer is HTML or XML, not JSON"},
		{"http://authentication.test: EOF", "http://authentication.test: it closed the connection"},
		{"HTTP status 403: no", "HTTP status 403: no"},
		{"HTTP status 500: rpc: context deadline exceeded", "HTTP status 500: rpc: no answer in time"},
	} {
		for _, text := range []string{tc.text, tc.plain} {
			if got := outbound.Plain(text); got != tc.plain {
				t.Errorf("Plain(%q)\n= %q, want\n  %q", text, got, tc.plain)
			}
		}
	}
}

func TestADescribedErrorHasNoLogin(t *testing.T) {
	if got, want := outbound.Describe(errors.New("http://jo:made-up@a.test: EOF")), "http://***@a.test: it closed the connection"; got != want {
		t.Errorf("Describe = %q, want %q", got, want)
	}
}
