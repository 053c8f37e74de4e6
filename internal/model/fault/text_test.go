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

func TestTheLinesOfOlderNodesHaveTheirKinds(t *testing.T) {
	for line, want := range map[string]fault.Fault{
		"registry a down 12m":                           {Kind: fault.RegistryDown, Subject: "a"},
		"registry a down: HTTP status 401":              {Kind: fault.RegistryDown, Subject: "a", Cause: fault.Credential},
		"registry a: b is down":                         {Kind: fault.RegistryDegraded, Subject: "a"},
		"feed f down: x":                                {Kind: fault.FeedDown, Subject: "f"},
		"the last reload was refused; run it again":     {Kind: fault.ReloadRefused, Remedy: "run it again"},
		"audit log: full; lines that wait: 1":           {Kind: fault.AuditFailing},
		"an invalidation did not reach the members: x":  {Kind: fault.NotPassedOn},
		"this leaf has not learned the mirror api":      {Kind: fault.MirrorUnusable},
		"this node was expelled from the cluster":       {Kind: fault.Expelled},
		"this node is new, and begins no cluster":       {Kind: fault.ClusterDegraded},
		"it has no key in common with a node that runs": {Kind: fault.ClusterDegraded},
		"something new":                                 {Kind: fault.Other},
	} {
		want.Text = line
		if got := fault.Parse([]string{line}, false)[0]; got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
}
