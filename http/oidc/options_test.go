package oidc_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/oidc"
)

func TestMistakesNameTheirKey(t *testing.T) {
	t.Parallel()
	if err := oidc.Defaults().Validate(); err != nil {
		t.Errorf("the defaults: %v", err)
	}
	for want, change := range map[string]func(*oidc.Options){
		`issuer: "http://login.example.com": https expected`: func(o *oidc.Options) { o.Issuer = "http://login.example.com" },
		`issuer: "login.example.com": a URL like`:            func(o *oidc.Options) { o.Issuer = "login.example.com" },
		`jwks: "http://keys.example.com": https expected`:    func(o *oidc.Options) { o.JWKS = "http://keys.example.com" },
		`ca_file: `:             func(o *oidc.Options) { o.CAFile = "/there/is/no/such/file" },
		`audience: empty`:       func(o *oidc.Options) { o.Audience = "" },
		`algorithms: empty`:     func(o *oidc.Options) { o.Algorithms = nil },
		`algorithms[0]: "none"`: func(o *oidc.Options) { o.Algorithms = []string{"none"} },
		`algorithms[1]: "HS25`:  func(o *oidc.Options) { o.Algorithms = []string{"ES256", "HS256"} },
	} {
		o := oidc.Defaults()
		o.Issuer = "https://login.example.com"
		change(&o)
		if err := o.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
	o := oidc.Defaults()
	o.JWKS = "https://login.example.com/keys"
	if err := o.Validate(); err == nil || err.Error() != "jwks: it needs issuer" {
		t.Errorf("jwks without an issuer: %v", err)
	}
}
