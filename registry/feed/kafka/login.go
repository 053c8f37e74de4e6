package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const mechanismOAuth = "oauthbearer"

// mechanisms returns how to log in, by the values of Options.SASL. Passwords and
// tokens are read from their files at each login.
func (o *Options) mechanisms() map[string]sasl.Mechanism {
	return map[string]sasl.Mechanism{
		"plain": plain.Plain(func(context.Context) (plain.Auth, error) {
			password, err := o.password().Get()
			return plain.Auth{User: o.Username, Pass: password}, err
		}),
		"scram-sha-256": scram.Sha256(o.scram),
		"scram-sha-512": scram.Sha512(o.scram),
		mechanismOAuth: oauth.Oauth(func(context.Context) (oauth.Auth, error) {
			token, err := o.token().Get()
			return oauth.Auth{Token: token}, err
		}),
	}
}

func (o *Options) scram(context.Context) (scram.Auth, error) {
	password, err := o.password().Get()
	return scram.Auth{User: o.Username, Pass: password}, err
}

func (o *Options) password() outbound.Secret {
	return outbound.Password("password", o.Password, o.PasswordFile)
}

func (o *Options) token() outbound.Secret { return outbound.Token("token", o.Token, o.TokenFile) }

func (o *Options) validateLogin() error {
	known := o.mechanisms()
	hasPassword, hasToken := o.password().Given(), o.token().Given()
	if known[o.SASL] == nil {
		names := strings.Join(slices.Sorted(maps.Keys(known)), ", ")
		switch {
		case o.SASL != "":
			return fmt.Errorf("sasl: %q: one of %s expected", o.SASL, names)
		case o.Username != "" || hasPassword || hasToken:
			return fmt.Errorf("sasl: missing; it says how to log in: one of %s expected", names)
		}
		return nil
	}
	var errs []error
	bad := func(text string) { errs = append(errs, errors.New(text)) }
	if o.SASL == mechanismOAuth {
		if !hasToken {
			bad("token: missing; " + mechanismOAuth + " needs one, here or in token_file")
		}
	} else if o.Username == "" || !hasPassword {
		bad("username: " + o.SASL + " needs it, and a password, here or in password_file")
	}
	return errors.Join(append(errs, o.password().Check(), o.token().Check())...)
}
