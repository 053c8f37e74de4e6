package fault_test

import (
	"errors"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestAnErrorWithoutATypeHasItsCauseAlsoInPlainWords(t *testing.T) {
	for text, want := range map[string]fault.Cause{
		"dial tcp 10.0.0.1:80: connect: connection refused":     fault.ConnectionRefused,
		"dial tcp 10.0.0.1:80: connect: network is unreachable": fault.NoRoute,
		"dial tcp: lookup a.test on 10.0.0.2:53: i/o timeout":   fault.DNS,
		"context deadline exceeded":                             fault.Timeout,
		"http://authentication.test: EOF":                       fault.ConnectionClosed,
		"http: server gave HTTP response to HTTPS client":       fault.NoTLS,
		"x509: certificate signed by unknown authority":         fault.UnknownAuthority,
		"x509: certificate is valid for b, not a":               fault.CertificateHost,
		"x509: certificate has expired or is not yet valid":     fault.CertificateExpired,
		"remote error: tls: certificate required":               fault.ClientCertificate,
		"invalid character '<' looking for beginning of value":  fault.NotJSON,
		"nats: Authorization Violation":                         fault.Credential,
		"plugin p, list: status 403":                            fault.Credential,
		"HTTP status 500: rpc: context deadline exceeded":       fault.ServerError,
		"permissions.json: unexpected EOF":                      fault.Unknown,
	} {
		for _, form := range []string{text, outbound.Plain(text)} {
			if got := fault.CauseOf(errors.New(form)); got != want {
				t.Errorf("%s: %q, want %q", form, got, want)
			}
		}
	}
}
