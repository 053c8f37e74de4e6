package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/caddyserver/certmagic"
	protocol "github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// An issuer is a certificate authority.
type issuer interface {
	// issue returns a chain in PEM. It calls present before the authority asks for the response to a
	// challenge. Only one call may run at a time. Its error is a [*failure]. replaced is the
	// certificate of this authority that the order renews, or nil.
	issue(ctx context.Context, d Domain, request *x509.CertificateRequest, replaced *x509.Certificate, present func(challenge)) ([]byte, error)
	// wantsRenewal reports whether the authority asks to replace a certificate now (RFC 9773), as before it revokes one.
	wantsRenewal(ctx context.Context, leaf *x509.Certificate) bool
	close()
}

// A failure says why an order has failed, and what the operator can do.
type failure struct {
	What, Remedy string
	free         bool // it counts against no limit of the authority
}

func (f *failure) Error() string { return f.What }

// An authority is the issuer at the URL of a directory.
type authority struct {
	cache   *certmagic.Cache // stays empty, but certmagic demands one
	storage *storage
	config  *certmagic.Config
	options Options
	roots   *certs.Renewable[*x509.CertPool]

	mu   sync.Mutex            // protects last
	last *certmagic.ACMEIssuer // nil: there was none yet
}

// openAuthority makes no request. The account is kept below dir.
func openAuthority(o Options, roots *certs.Renewable[*x509.CertPool], dir string) *authority {
	a, silent := &authority{storage: &storage{Storage: &certmagic.FileStorage{Path: dir}}, options: o, roots: roots}, zap.NewNop()
	a.cache = certmagic.NewCache(certmagic.CacheOptions{
		Logger: silent, GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.config, nil },
	})
	a.config = certmagic.New(a.cache, certmagic.Config{Storage: a.storage, Issuers: []certmagic.Issuer{}, Logger: silent})
	return a
}

// client returns a client that trusts the present authorities.
func (a *authority) client() *certmagic.ACMEIssuer {
	a.mu.Lock()
	defer a.mu.Unlock()
	roots, _ := a.roots.Get(0)
	if a.last != nil && a.last.TrustedRoots == roots {
		return a.last
	}
	a.last = certmagic.NewACMEIssuer(a.config, certmagic.ACMEIssuer{
		CA: a.options.Directory, Email: a.options.Email, Agreed: true, TrustedRoots: roots, DisableTLSALPNChallenge: true, Logger: a.config.Logger,
	})
	a.last.TestCA = "" // no order may go to another authority, and one to a test authority would replace nothing
	return a.last
}

func (a *authority) close() { a.cache.Stop() }

func (a *authority) issue(ctx context.Context, d Domain, request *x509.CertificateRequest, replaced *x509.Certificate, present func(challenge)) ([]byte, error) {
	client := a.client()
	// certmagic would open a port of its own for the challenge, unless it finds that one taken.
	host, port, _ := net.SplitHostPort(d.Listen) // a listener has this address
	client.ListenHost = host
	client.AltHTTPPort, _ = strconv.Atoi(port)
	challenged := false
	a.storage.present = func(c challenge) { challenged = true; present(c) }
	if err := client.PreCheck(ctx, request.DNSNames, false); err != nil {
		return nil, explain(err, d.Name, false)
	}
	issued, err := client.Issue(replacing{ctx, replaced}, request)
	if replaced != nil && !challenged && mayRefuseReplacement(err) {
		issued, err = client.Issue(ctx, request)
	}
	if err != nil {
		return nil, explain(err, d.Name, challenged)
	}
	return issued.Certificate, nil
}

// replacing is the context of an order that names the certificate which it replaces (RFC 9773, section 5). Let's
// Encrypt exempts such an order from its limits. certmagic reads that certificate under a key that it does not export.
type replacing struct {
	context.Context
	replaced *x509.Certificate // nil: none
}

func (r replacing) Value(key any) any {
	if name := reflect.ValueOf(key); r.replaced != nil && name.Kind() == reflect.String && name.String() == "ari_replaces" {
		return r.replaced
	}
	return r.Context.Value(key)
}

// mayRefuseReplacement reports whether an order may have failed because of the certificate that it names. The authority
// may not know the field or the certificate, or the node may have a new account. The RFC prescribes no error for these.
func mayRefuseReplacement(err error) bool {
	problem, _ := errors.AsType[protocol.Problem](err)
	_, unreached := errors.AsType[*url.Error](err)
	return err != nil && !unreached && problem.Type != protocol.ProblemTypeRateLimited
}

func explain(err error, name string, challenged bool) *failure {
	problem, answered := errors.AsType[protocol.Problem](err)
	request, unreached := errors.AsType[*url.Error](err)
	switch {
	case unreached:
		return &failure{"the authority cannot be reached: " + quoted(request.Err.Error()), "check acme.directory, acme.ca and the way to the authority", !challenged}
	case !answered:
		return &failure{"the order has failed: " + quoted(err.Error()), "check acme.directory, and that the authority works", !challenged}
	case problem.Type == protocol.ProblemTypeRateLimited:
		return &failure{"the authority limits the rate: " + quoted(problem.Detail), "wait, and keep node.data_dir across restarts", false}
	case problem.Status >= 500:
		return &failure{"the authority fails: " + quoted(problem.Detail), "wait, or set another acme.directory", !challenged}
	case challenged:
		return &failure{"the authority cannot validate the name: " + quoted(problem.Detail),
			"let each address of " + name + " lead to port 80 of a running member, and run `edgecache reload`", false}
	}
	return &failure{"the authority refuses the order: " + quoted(problem.Detail), "correct domains or the section acme", false}
}

// quoted makes another server's text fit for a line of the status.
func quoted(text string) string {
	visible := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
	return fmt.Sprintf("%.400s", strings.Join(visible, " "))
}

func (a *authority) wantsRenewal(ctx context.Context, leaf *x509.Certificate) bool {
	info, err := a.client().GetRenewalInfo(ctx, certmagic.Certificate{Certificate: tls.Certificate{Leaf: leaf}})
	return err == nil && time.Now().After(info.SelectedTime) // not all authorities say, and the certificate's end counts anyway
}

// A storage has the files of the account. certmagic also stores each challenge before it starts the
// validation, for the other servers of a cluster. This storage hands the challenge over instead.
type storage struct {
	certmagic.Storage
	present func(challenge)
}

func isChallenge(key string) bool { return path.Base(path.Dir(key)) == "challenge_tokens" }

func (s *storage) Store(ctx context.Context, key string, value []byte) error {
	if !isChallenge(key) {
		return s.Storage.Store(ctx, key, value)
	}
	var c protocol.Challenge
	if err := json.Unmarshal(value, &c); err != nil {
		return err
	}
	s.present(challenge{Token: c.Token, Response: c.KeyAuthorization})
	return nil
}

// Lock does nothing. One order runs at a time, and a lock file would outlast a crash.
func (s *storage) Lock(context.Context, string) error { return nil }

func (s *storage) Unlock(context.Context, string) error { return nil }
