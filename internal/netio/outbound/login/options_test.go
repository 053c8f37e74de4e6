package login_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
)

func TestMistakesNameTheirKeys(t *testing.T) {
	shared := file(t, "[admin]\nrole_arn = x\naws_access_key_id=a\naws_secret_access_key=sesame\n")
	for section, mistakes := range map[string][]string{
		`{to: ftp://x}`: {"auth.to[0]: ", "auth: either oauth2 or sigv4"},
		`{oauth2: {client_id: a}, sigv4: {region: a}}`:                        {"auth: either oauth2 or sigv4"},
		`{oauth2: {token_url: "http://me:sesame@x", tls: {cert: c}}}`:         {"auth.oauth2.token_url: ", "auth.oauth2.client_id: ", "auth.oauth2.client_secret_file: missing", "auth.oauth2.tls.key: "},
		`{oauth2: {client_secret_file: sesame}}`:                              {"the path of a file expected"},
		`{oauth2: {client_auth: post}}`:                                       {"basic, form or tls expected"},
		`{oauth2: {client_auth: tls, client_secret_file: f}}`:                 {"sends no secret", "needs a certificate"},
		`{sigv4: {profile: p}}`:                                               {"auth.sigv4.region: ", "auth.sigv4.service: ", "auth.sigv4.profile: not with credentials: files", "auth.sigv4.access_key_id_file: missing", "auth.sigv4.secret_access_key_file: missing"},
		`{sigv4: {credentials: imds}}`:                                        {"web_identity or container expected"},
		`{sigv4: {credentials: environment}}`:                                 {"lacks AWS_ACCESS_KEY_ID"},
		`{sigv4: {credentials: web_identity}}`:                                {"lacks AWS_ROLE_ARN", "auth.sigv4.endpoint: "},
		`{sigv4: {credentials: instance, assume_role: {external_id: a}}}`:     {"auth.sigv4.endpoint: ", "auth.sigv4.assume_role.arn: ", "auth.sigv4.assume_role.endpoint: "},
		`{sigv4: {credentials: container}}`:                                   {"has neither AWS_CONTAINER"},
		`{sigv4: {credentials: shared_file, shared_file: FILE, profile: no}}`: {"profile no of ", "lacks aws_access_key_id"},

		`{sigv4: {credentials: shared_file, shared_file: FILE, profile: admin}}`: {"has role_arn"},
	} {
		var o login.Options
		if err := strictyaml.Unmarshal([]byte(strings.Replace(section, "FILE", shared, 1)), &o); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(o.Validate(outbound.TLS{}))
		for _, want := range mistakes {
			if !strings.Contains(got, want) || strings.Contains(got, "sesame") {
				t.Errorf("%s: %s\nwant %s", section, got, want)
			}
		}
	}
}

func TestOnlyALoginChangesAnIdentity(t *testing.T) {
	as := func(user string) string { return login.Options{OAuth2: login.OAuth2{ClientID: user}}.Identity("id") }
	if got := (login.Options{}).Identity("id"); got != "id" || as("a") == "id" || as("a") == as("b") {
		t.Errorf("%s without a login, %s and %s with one", got, as("a"), as("b"))
	}
}
