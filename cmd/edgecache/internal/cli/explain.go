package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Explain adds advice to an error of the client.
func (g *Globals) Explain(address string, err error) error {
	if err == nil {
		return nil
	}
	if wrong := WrongPort(address, err); wrong != nil {
		return wrong
	}
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return g.explainProblem(p)
	}
	host := address[strings.Index(address, "://")+len("://"):]
	if errors.Is(err, http.ErrSchemeMismatch) {
		if wrong := wrongPlainPort(address, host); wrong != nil {
			return wrong
		}
		return fmt.Errorf("%s does not speak TLS; http://%s asks it without, and would send a token unencrypted", address, host)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return fmt.Errorf("cannot reach a node at %s: %w; is `edgecache serve` running there? (--config, --address or EDGECACHE_ADDR name another admin port)", address, op.Err)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		if e.Timeout() {
			return fmt.Errorf("no answer from %s in time: %w", address, e.Err)
		}
		if bad, ok := errors.AsType[x509.CertificateInvalidError](e.Err); ok && bad.Reason == x509.Expired {
			shown, _ := errors.AsType[*tls.CertificateVerificationError](e.Err)
			return &EndedError{address, bad.Cert, shown != nil && !slices.ContainsFunc(shown.UnverifiedCertificates, bad.Cert.Equal)}
		}
		if strings.Contains(e.Err.Error(), "certificate") {
			return fmt.Errorf("%s: %w (--ca names the file of the authority)", address, e.Err)
		}
		if hangsUpOnPlainHTTP(address, e) && speaksTLS(address) {
			return fmt.Errorf("%s speaks TLS: https://%s expected (--ca names the file of its authority, and so does the node's --config)", address, host)
		}
		return fmt.Errorf("%s: %w", address, e.Err)
	}
	return err
}

// An EndedError says that a node's certificate, or one of its authorities, is not valid now.
type EndedError struct {
	address string
	cert    *x509.Certificate
	isOwn   bool // it is an authority that this command trusts
}

func (e *EndedError) Error() string {
	which := fmt.Sprintf("the certificate %q of %s", e.cert.Subject.CommonName, e.address)
	if time.Now().Before(e.cert.NotBefore) {
		return fmt.Sprintf("%s begins on %s; set this machine's clock, or wait", which, certs.Day(e.cert.NotBefore))
	}
	if e.isOwn {
		return fmt.Sprintf("the authority %q in the file of --ca or cli.ca expired on %s; %s", e.cert.Subject.CommonName, certs.Day(e.cert.NotAfter), certs.Replacement(e.cert))
	}
	return fmt.Sprintf("%s expired on %s; %s", which, certs.Day(e.cert.NotAfter), certs.Renewal(e.cert, ""))
}

func (g *Globals) explainProblem(p *client.Problem) error {
	switch {
	case p.Kind() == "unauthenticated" && g.Token != "":
		return fmt.Errorf("%w; the node refused the token from %s", p, g.tokenFrom)
	case p.Kind() == "unauthenticated":
		return fmt.Errorf("%w; give a token with --token-file or EDGECACHE_TOKEN", p)
	case p.Kind() == "forbidden" && strings.Contains(p.Detail, "limited to the registries"):
		return fmt.Errorf("%w; --registry NAME narrows the command to what the token may do", p)
	case p.Kind() == "forbidden" && strings.Contains(p.Detail, "scope"):
		return fmt.Errorf("%w; a token with that scope is needed", p)
	case p.Kind() == "no-such-route":
		return fmt.Errorf("%s does not have this route, so the node is older than this program, or this is not its admin port; %s", g.Address, NeedsAdminPort)
	case errors.Is(p, client.ErrNotFound):
		return &ExitError{Code: ExitNotFound, Err: p}
	}
	return byRegistry(p)
}

// byRegistry puts each registry that failed on a line of its own.
func byRegistry(p *client.Problem) error {
	lines := ""
	for _, o := range p.Registries {
		if o.Error != "" {
			lines += "\n  " + term.Clean(o.Registry+": "+Reason(o.Registry, o.Error))
		}
	}
	if lines == "" {
		return p
	}
	short := *p
	short.Detail, _, _ = strings.Cut(p.Detail, "; registry ") // the lines below say the same
	return fmt.Errorf("%w%s\n  `edgecache doctor` on the node's machine says what to do", &short, lines)
}

var (
	// This is an excerpt of a file in an error, with the mark below it.
	ExcerptLine = regexp.MustCompile(`\n\s+(\d+ \||\^)[^\n]*`)
	// This is a URL in an error, perhaps with a method, the words that Go adds
	// to a rare failure of a dial, the cause, and its detail.
	addressFirst = regexp.MustCompile(`((?:\b[A-Z]+ )?https?://[^\s"]+): (?:dial tcp \S+: connect: )?([^;]+?)(?: \(([^;()]+)\))?(;|$)`)
)

// Reason shortens the error of a registry for a place where the registry is
// named already. The cause comes first, in plain words, and then the URL.
func Reason(registry, text string) string {
	text = ExcerptLine.ReplaceAllString(outbound.Plain(text), "")
	text = strings.ReplaceAll(text, "registry "+registry+": ", "")
	text = strings.Join(strings.Fields(text), " ")
	return addressFirst.ReplaceAllStringFunc(text, func(found string) string {
		part := addressFirst.FindStringSubmatch(found)
		address, cause, detail, end := part[1], part[2], part[3], part[4]
		if detail != "" {
			address += ": " + detail
		}
		return cause + " (" + address + ")" + end
	})
}
