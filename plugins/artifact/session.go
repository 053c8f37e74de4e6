package artifact

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	maxRedirects = 10
	maxErrorText = 600 // bytes; a server chooses a part of the text
	mostTries    = 6
)

// pauses are between the tries of one push or pull.
var pauses = retry.Backoff{Min: 250 * time.Millisecond, Max: 3 * time.Second, Jitter: 0.1}

// A session has the connections for one push or pull.
type session struct {
	place
	options   Options
	transport *outbound.ThirdParty
	client    *auth.Client // sends a login only to the host that it is for, and to the token service which that host names
}

// talk runs one push or pull within the timeout, and explains its error. It repeats the whole,
// since a connection may also break within a body.
func talk(ctx context.Context, source string, o Options, work func(context.Context, *session) error) error {
	s, err := newSession(source, o)
	if err != nil {
		return fmt.Errorf("%s: %w", Shown(source), err)
	}
	defer s.transport.CloseIdleConnections()
	bounded, cancel := context.WithTimeout(ctx, o.Time())
	defer cancel()
	err = work(outbound.WithDials(bounded), s)
	for failures := 1; !o.Once && failures < mostTries && mayPass(err); failures++ {
		if retry.Sleep(bounded, pauses.After(failures)) != nil {
			break
		}
		err = work(outbound.WithDials(bounded), s)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", Shown(source), ctx.Err())
	case bounded.Err() != nil && (errors.Is(err, context.DeadlineExceeded) || !mayPass(err)):
		return fmt.Errorf("%s: not done after %s: a faster server expected, or a longer plugins.download.timeout (--registry-timeout)", Shown(source), o.Time())
	case mayPass(err):
		return unavailable(Shown(source) + ": " + explain(err))
	}
	return fmt.Errorf("%s: %s", Shown(source), explain(err))
}

// ErrUnavailable matches the error of a push or pull whose server may work again soon.
var ErrUnavailable = errors.New("the server is unavailable")

type unavailable string

func (u unavailable) Error() string      { return string(u) }
func (unavailable) Is(target error) bool { return target == ErrUnavailable }

// mayPass reports whether an error comes from the network, or from a server that is in trouble.
func mayPass(err error) bool {
	if refusal, ok := errors.AsType[*errcode.ErrorResponse](err); ok {
		code := refusal.StatusCode
		return code == http.StatusRequestTimeout || code == http.StatusTooManyRequests || code >= http.StatusInternalServerError
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op != "remote error" // an alert of TLS, such as for a missing certificate
	}
	failed, _ := errors.AsType[*url.Error](err)
	timedOut := failed != nil && failed.Timeout()
	return timedOut || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
}

func newSession(source string, o Options) (*session, error) {
	p, err := parse(source)
	if err != nil {
		return nil, err
	}
	secure, err := o.TLS.Load(outbound.CAAdd, nil)
	if err != nil {
		return nil, err
	}
	logins, err := o.logins()
	if err != nil {
		return nil, err
	}
	// Only the source's own host sees the client certificate, and not the target of a redirect.
	own, err := allowlist.ParseList("host", []string{"https://" + p.host})
	if err != nil {
		return nil, err
	}
	s := &session{place: p, options: o, transport: outbound.NewThirdParty(outbound.TransportOptions{}, secure, own)}
	s.client = &auth.Client{Client: &http.Client{Transport: s, CheckRedirect: redirect}, Cache: auth.NewCache(), Credential: logins}
	s.client.SetUserAgent("edgecache")
	return s, nil
}

// RoundTrip sees every request, also those to addresses that a server names.
func (s *session) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := s.options.admit(req.URL); err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // it is in memory
		}
		return nil, err
	}
	return s.transport.RoundTrip(req)
}

func redirect(req *http.Request, via []*http.Request) error {
	if len(via) >= maxRedirects {
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	req.Header.Del("Referer") // it would pass on the query of a signed URL
	return nil
}

// logins reads the credentials file. It is read for each session, so that it can be
// renewed in place. The library's errors may quote the file, so they are left out.
func (o *Options) logins() (auth.CredentialFunc, error) {
	if o.CredentialsFile == "" {
		return nil, nil
	}
	text, err := textfile.ReadSecretBytes(o.CredentialsFile) // the library takes a missing file for an empty one
	if err != nil {
		return nil, err
	}
	var store credentials.Store
	if _, ok := textfile.Variable(o.CredentialsFile); ok {
		store, err = credentials.NewMemoryStoreFromDockerConfig(text)
	} else { // only this store runs credential helpers
		store, err = credentials.NewStore(o.CredentialsFile, credentials.StoreOptions{})
	}
	if err != nil {
		return nil, fmt.Errorf(`%s: JSON as in Docker's config.json expected: {"auths": {"HOST": {"auth": "BASE64"}}}`, o.CredentialsFile)
	}
	return func(ctx context.Context, host string) (auth.Credential, error) {
		c, err := credentials.Credential(store)(ctx, host)
		if err != nil {
			return c, fmt.Errorf("%s: the login for %s cannot be read: user:password in base64 expected, or a credential helper that runs", o.CredentialsFile, host)
		}
		for _, secret := range []string{c.Password, c.RefreshToken, c.AccessToken, base64.StdEncoding.EncodeToString([]byte(c.Username + ":" + c.Password))} {
			_ = outbound.Password("password", secret, "").Check() // this tells the redactor, and cannot fail for a text
		}
		return c, nil
	}, nil
}

// explain returns the text of an error without secrets, and with advice if the reason is
// a usual one.
func explain(err error) string {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // the URL would repeat the source
	}
	text := outbound.Redact(err.Error())
	if len(text) > maxErrorText {
		text = strings.ToValidUTF8(text[:maxErrorText], "") + "…"
	}
	refusal, refused := errors.AsType[*errcode.ErrorResponse](err)
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	switch {
	case errors.Is(err, auth.ErrBasicCredentialNotFound):
		return "the server asks for a login: " + giveLogin
	case refused && (refusal.StatusCode == http.StatusUnauthorized || refusal.StatusCode == http.StatusForbidden):
		return text + ": " + giveLogin
	case unknown:
		return text + ": " + giveCA
	case errors.Is(err, http.ErrSchemeMismatch):
		return text + ": TLS expected, or " + allowPlain
	}
	return text
}

// checkSize refuses a file by the size that a server states, before any of it is read.
func checkSize(what string, size, most int64) error {
	if size > most {
		return fmt.Errorf("%s has %d bytes, at most %d expected", what, size, most)
	}
	return nil
}

// readAtMost refuses a file by its real size, since the stated one may be missing or wrong.
func readAtMost(what string, r io.Reader, most int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, most+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%s goes on after the %d bytes that it may have", what, most)
	}
	return data, nil
}
