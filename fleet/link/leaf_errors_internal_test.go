package link

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
)

func TestALeafTellsItsOwnEndedAuthorityFromItsParentsCertificate(t *testing.T) {
	ofInit := pkix.Name{CommonName: "edgecache ABCDEF23"}
	shown, trusted := &x509.Certificate{Raw: []byte{1}, DNSNames: []string{"core"}}, &x509.Certificate{Raw: []byte{2}, Issuer: ofInit}
	for ended, want := range map[*x509.Certificate]string{shown: "a certificate of it", trusted: "copy cluster/operator/ca.pem"} {
		bad := &tls.CertificateVerificationError{
			UnverifiedCertificates: []*x509.Certificate{shown}, Err: x509.CertificateInvalidError{Cert: ended, Reason: x509.Expired},
		}
		if got := explain(bad, target{}).Error(); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
