package link

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	whatToDial = "parent.address must name gossip.peer_listen of a member, or leaves.listen of a leaf"
	whereProxy = "parent.proxy or HTTPS_PROXY"
)

var errProtocol = errors.New("it does not know leaves: if it is an older edgecache, upgrade to 0.9 first; otherwise " + whatToDial)

// explain says what a failed greeting means, and what would be right. The same fault
// gives the same text, so that it is logged once.
func explain(err error, t target) error {
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return explainCertificate(bad, t)
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return errors.New("it does not speak TLS; " + whatToDial)
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		if dns.IsNotFound {
			return errors.New("there is no such host; correct parent.address")
		}
		return errors.New("the name server does not answer for this host")
	}
	switch {
	case strings.Contains(err.Error(), "no application protocol"): // alerts have no values to compare with
		return errProtocol
	case isTimeout(err):
		return errors.New("no answer in time; see that the node does not hang, and that firewalls let TCP through to this port")
	case errors.Is(err, syscall.ECONNREFUSED):
		return errors.New("connection refused; start that node, or else " + whatToDial)
	case isClosed(err):
		return errors.New("it closed the connection; it is busy or stops, or else " + whatToDial)
	}
	return bare(err)
}

func isTimeout(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}

func isClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// bare returns an error without the local port, which differs at each try.
func bare(err error) error {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return errors.New("its name is not resolved: " + strings.TrimSpace(dns.Err[strings.LastIndexByte(dns.Err, ':')+1:]))
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return bare(op.Err)
	}
	return err
}

// explainProxy is explain for a proxy that has made no tunnel.
func explainProxy(err error, t target) error {
	status, _ := errors.AsType[outbound.ProxyStatus](err)
	switch {
	case status == http.StatusProxyAuthRequired && t.proxy.User == nil:
		return fmt.Errorf("the proxy wants a login (%w); give it as http://USER:PASSWORD@HOST:PORT in %s", err, whereProxy)
	case status == http.StatusProxyAuthRequired:
		return fmt.Errorf("the proxy refuses the login (%w); correct it in %s, and see that the proxy takes Basic authentication", err, whereProxy)
	case status >= http.StatusInternalServerError:
		return fmt.Errorf("the proxy cannot reach the parent (%w); see that the parent runs, and that the proxy can resolve and dial it", err)
	case status != 0:
		return fmt.Errorf("the proxy refuses the tunnel (%w); have it allow CONNECT to %s, or let the parent listen on port 443", err, t.name)
	case isTimeout(err):
		return errors.New("the proxy does not answer in time; see that it does not hang, and that firewalls let it through to the parent")
	case isClosed(err):
		return fmt.Errorf("the proxy closed the connection; have it allow CONNECT to %s, or correct %s", t.name, whereProxy)
	}
	return fmt.Errorf("the proxy makes no tunnel (%s); check its scheme, port and login in %s", plain(bare(err).Error(), maxReason), whereProxy)
}

func explainCertificate(bad *tls.CertificateVerificationError, t target) error {
	cert := bad.UnverifiedCertificates[0]
	valid := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		valid = append(valid, ip.String())
	}
	if len(valid) == 0 && len(cert.Subject.Names) == 0 {
		return errors.New("it has no certificate; give it leaves.tls or gossip.tls, with the host " + t.host())
	}
	if name, ok := errors.AsType[x509.HostnameError](bad.Err); ok {
		return fmt.Errorf("its certificate is for [%s], not for %s; dial one of these, set parent.server_name, or give it a certificate with that host",
			plain(strings.Join(valid, ", "), maxReason/2), name.Host)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](bad.Err); ok {
		return fmt.Errorf("its certificate is signed by %q, which this leaf does not trust; put that authority into the file of parent.ca", plain(cert.Issuer.String(), maxReason/2))
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](bad.Err); ok && invalid.Reason == x509.Expired {
		if isOwn := !slices.ContainsFunc(bad.UnverifiedCertificates, invalid.Cert.Equal); isOwn && time.Now().After(invalid.Cert.NotAfter) {
			return fmt.Errorf("the authority in this leaf's parent.ca expired on %s; %s", certs.Day(invalid.Cert.NotAfter), certs.Replacement(invalid.Cert))
		}
		return fmt.Errorf("a certificate of it is valid only from %s to %s; renew it, or set this machine's clock",
			invalid.Cert.NotBefore.Format("2006-01-02 15:04"), invalid.Cert.NotAfter.Format("2006-01-02 15:04"))
	}
	return fmt.Errorf("its certificate: %s", plain(bad.Err.Error(), maxReason))
}
