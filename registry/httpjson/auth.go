package httpjson

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
)

// checkAuth returns the mistakes in the section auth, and beside it.
func (o *Options) checkAuth() error {
	if !o.Auth.Given() {
		return nil
	}
	other := o.token().Given()
	for name := range o.Headers {
		other = other || http.CanonicalHeaderKey(name) == "Authorization"
	}
	for _, address := range o.Address {
		u, err := url.Parse(address)
		other = other || err == nil && u.User != nil
	}
	_, err := o.origins()
	errs := []error{err, o.Auth.Validate(outbound.TLS(o.TLS))}
	if other {
		errs = append(errs, errors.New("auth: given beside a token, a header Authorization or a user in address; one of them expected"))
	}
	if len(o.Auth.To) > 0 {
		errs = append(errs, errors.New("auth.to: not for this type, which sends its credentials to each address"))
	}
	return errors.Join(errs...)
}

// origins returns those of the addresses that can be read.
func (o *Options) origins() ([]allowlist.Grant, error) {
	var list []string
	for _, address := range o.Address {
		if u, err := url.Parse(address); err == nil && u.Host != "" {
			list = append(list, allowlist.Of(u))
		}
	}
	return allowlist.ParseList("address", list)
}

func (o *Options) login() (*login.Login, error) {
	origins, err := o.origins()
	if err != nil {
		return nil, err
	}
	return login.New(o.Auth, login.Registry{Origins: origins, TLS: outbound.TLS(o.TLS), Logger: o.Logger.With("registry", o.Name)})
}
