package login

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// OAuth2 configures the grant of client credentials (RFC 6749, section 4.4).
type OAuth2 struct {
	TokenURL         string           `yaml:"token_url,omitempty" json:",omitempty"`
	ClientID         string           `yaml:"client_id,omitempty" json:",omitempty"`
	ClientSecretFile string           `yaml:"client_secret_file,omitempty" json:",omitempty"` // read at each login
	ClientAuth       string           `yaml:"client_auth,omitempty" json:",omitempty"`        // basic, form or tls; "": basic
	Scopes           registry.Strings `yaml:"scopes,omitempty" json:",omitempty"`
	Audience         string           `yaml:"audience,omitempty" json:",omitempty"`
	TLS              outbound.TLS     `yaml:"tls,omitempty" json:",omitzero"` // of the token endpoint; zero: the registry's
}

// These are the ways in which a client proves who it is.
const (
	byBasic = "basic"
	byForm  = "form"
	byTLS   = "tls" // its certificate alone (RFC 8705)
)

func (o OAuth2) mistakes(ofRegistry outbound.TLS) []error {
	_, err := o.TLS.Load(outbound.CAReplace, nil)
	errs := []error{err, checkURL("token_url", o.TokenURL, "https://login.example.com/token")}
	if o.ClientID == "" {
		errs = append(errs, errors.New("client_id: missing"))
	}
	switch o.ClientAuth {
	case "", byBasic, byForm:
		_, err := o.secret()
		errs = append(errs, err)
	case byTLS:
		if o.ClientSecretFile != "" {
			errs = append(errs, errors.New("client_secret_file: not with client_auth: tls, which sends no secret"))
		}
		if cmp.Or(o.TLS, ofRegistry).Cert == "" {
			errs = append(errs, errors.New("client_auth: tls needs a certificate; tls.cert and tls.key expected"))
		}
	default:
		errs = append(errs, fmt.Errorf("client_auth: %q: %s, %s or %s expected", o.ClientAuth, byBasic, byForm, byTLS))
	}
	return errs
}

func (o OAuth2) secret() (string, error) {
	if o.ClientAuth == byTLS {
		return "", nil
	}
	return readFile("client_secret_file", o.ClientSecretFile)
}

func (o OAuth2) obtain(ctx context.Context, via clients) (*credential, error) {
	secret, err := o.secret()
	if err != nil {
		return nil, err
	}
	c := clientcredentials.Config{TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: secret, Scopes: o.Scopes, AuthStyle: oauth2.AuthStyleInHeader}
	if o.ClientAuth == byForm || o.ClientAuth == byTLS {
		c.AuthStyle = oauth2.AuthStyleInParams
	}
	if o.Audience != "" {
		c.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	token, err := c.Token(context.WithValue(ctx, oauth2.HTTPClient, via.remote))
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its own text may have the whole body
		basic := base64.StdEncoding.EncodeToString([]byte(url.QueryEscape(o.ClientID) + ":" + url.QueryEscape(secret)))
		err = refused(refusal.Response.StatusCode, refusal.ErrorCode, refusal.ErrorDescription, secret, basic)
	}
	if err != nil {
		return nil, failedAt(o.TokenURL, err)
	}
	if value, ok := outbound.HeaderValue(token.AccessToken); !ok || value != token.AccessToken {
		return nil, failedAt(o.TokenURL, errors.New("its token is no bearer token that a header can carry"))
	}
	if kind := token.Type(); kind != "Bearer" && !strings.EqualFold(kind, "BearerToken") { // Apigee's word
		return nil, failedAt(o.TokenURL, fmt.Errorf("token_type %.40q: Bearer expected", outbound.WithoutEcho(kind, []string{secret, token.AccessToken})))
	}
	return &credential{token: token.AccessToken, expires: token.Expiry}, nil
}

func (OAuth2) authorize(r *http.Request, c *credential) error {
	outbound.Authorize(r.Header, nil, c.token)
	return nil
}

func (OAuth2) refuses(answer *http.Response) bool {
	return answer.StatusCode == http.StatusUnauthorized
}

// refused returns the error for an answer without credentials. sent are the secrets of
// the request.
func refused(status int, code, reason string, sent ...string) error {
	said := strings.TrimSpace(outbound.Redact(outbound.WithoutEcho(code+" "+reason, sent)))
	var err error = issuerStatus(status)
	if said != "" {
		err = fmt.Errorf("%w: %.300q", err, said)
	}
	cause := fault.Unknown                                                             // advice for any other status would point to the registry, which was not asked
	if status == http.StatusBadRequest || fault.OfStatus(status) == fault.Credential { // RFC 6749 has 400 for a wrong secret
		cause = fault.Credential
	}
	return fault.Mark(cause, err)
}

// An issuerStatus is the HTTP status with which an issuer has failed a login.
type issuerStatus int

func (s issuerStatus) Error() string { return fmt.Sprint("HTTP status ", int(s)) }

// failedAt names the server of a login by its origin, because the rest of its URL may
// contain a secret.
func failedAt(target string, err error) error {
	if inURL, ok := errors.AsType[*url.Error](err); ok {
		err = inURL.Err
	}
	u, _ := url.Parse(target) // checkURL has read it
	return fmt.Errorf("login at %s: %w", allowlist.Of(u), err)
}
