package outbound_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestMistakesInTheSectionTLS(t *testing.T) {
	ca, other := testkit.NewAuthority(t, "ca"), testkit.NewAuthority(t, "other")
	for want, section := range map[string]outbound.TLS{
		`tls.ca_mode: "both": replace or add expected`: {CA: ca.CertFile, CAMode: "both"},
		"tls.ca: missing; tls.ca_mode":                 {CAMode: outbound.CAAdd},
		"tls.ca: open":                                 {CA: ca.CertFile + "x"},
		"holds no PEM certificate":                     {CA: ca.KeyFile, CAMode: outbound.CAAdd},
		"tls.key: missing":                             {Cert: ca.CertFile},
		"tls.cert: missing":                            {Key: ca.KeyFile},
		"tls.key: open ":                               {Cert: ca.CertFile, Key: ca.KeyFile + ".none"},
		"tls.key: tls: private key does not match":     {Cert: ca.CertFile, Key: other.KeyFile},
	} {
		if _, err := section.Load(outbound.CAReplace, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A server may answer another client otherwise.
func TestEachKeyOfTLSChangesTheIdentity(t *testing.T) {
	short, whole := map[string]bool{}, map[string]bool{}
	sections := []outbound.TLS{{}, {CA: "a"}, {CA: "a", CAMode: "add"}, {CA: "a", Cert: "a"}, {CA: "a", Key: "a"}, {CA: "a", ServerName: "a"}}
	for _, section := range sections {
		short[outbound.Identity(section.ShortIdentity())], whole[outbound.Identity(section)] = true, true
	}
	if len(short) != len(sections) || len(whole) != len(sections) {
		t.Errorf("%d sections have %d short and %d whole identities", len(sections), len(short), len(whole))
	}
}
