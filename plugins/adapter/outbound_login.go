package adapter

import (
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
)

// Auth says how the host logs in for the plugin: by OAuth2 or by SigV4.
type Auth = login.Options

func (o *Options) checkAuth() error {
	err := o.Auth.Validate(outbound.TLS(o.TLS))
	if granted, _, _ := allowlist.ParseAllow("allow", o.Allow); o.Auth.Given() && len(o.Auth.To) == 0 && len(granted) > 1 {
		err = errors.Join(err, fmt.Errorf("auth.to: allow has %d origins; those that get the credentials expected", len(granted)))
	}
	return err
}

// logIn puts the login, if there is one, before the transport. So nothing that sees the
// guest's requests and answers, such as a recording, sees the credentials. The server
// that issues them needs no entry in allow, which would open it to the guest.
func (o *sender) logIn(options *Options, granted []allowlist.Grant) (err error) {
	if !options.Auth.Given() {
		return nil
	}
	r := login.Registry{Origins: granted, TLS: outbound.TLS(options.TLS), Connect: outbound.TransportOptions{Admit: login.AdmitAll, Tunnel: o.proxy}}
	if options.Logger != nil {
		r.Logger = options.Logger.With("registry", options.Name)
	}
	if o.login, err = login.New(options.Auth, r); err == nil {
		o.transport = o.login.Over(o.transport)
	}
	return err
}
