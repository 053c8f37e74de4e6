package mirror_test

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/mirror"
)

func parse(t *testing.T, text string) mirror.Options {
	t.Helper()
	o := mirror.Defaults()
	o.Address, o.Listen = "https://origin.example", ":8081"
	if err := strictyaml.Unmarshal([]byte(text), &o); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return o
}

func TestMistakesSayWhatWouldBeRight(t *testing.T) {
	for text, want := range map[string]string{
		`address: ""`:                                                  "address: missing",
		`address: ["http://a", b]`:                                     "address[1]: ",
		`address: ["http://a", "http://a/"]`:                           "in the list already",
		`address: origin.example`:                                      "scheme http:// or https:// expected",
		`address: "https://me:hunter2@origin.example"`:                 "put the login into headers",
		`address: "https://o.example/?key=hunter2"`:                    "without query",
		`address: "https://me:hunter2@o.example:x"`:                    "not a URL",
		`address: https://o.example/a/../b`:                            "without . and ..",
		`{listen: "", http2: true}`:                                    "listen: missing",
		`listen: "8081"`:                                               "host:port expected",
		`listen_tls: {cert: a.pem}`:                                    "both cert and key",
		`credentials: hunter2`:                                         "pass, private or separate expected",
		`{credentials: separate, headers: {authorization: hunter2}}`:   "one of them expected",
		`headers: {Range: bytes=0-1}`:                                  "Range cannot be set",
		`headers: {connection: close}`:                                 "connection cannot be set",
		`token_file: ./no-such-file`:                                   "token_file",
		`vary: [authorization]`:                                        "credentials: private",
		`forward: [Cookie]`:                                            "credentials: private",
		`vary: [X-Api-Key]`:                                            "operators see the names",
		`forward: [Private-Token]`:                                     "all clients would get the response",
		`forward: [TE]`:                                                "concerns one connection",
		`vary: [Accept-Encoding]`:                                      "handled by the mirror",
		`forward: [If-None-Match]`:                                     "handled by the mirror",
		`vary: [Host]`:                                                 "set another one in headers",
		`vary: ["Accept, Foo"]`:                                        "the name of a header expected",
		`vary: ["*"]`:                                                  "the name of a header expected",
		`forward: [accept]`:                                            "is in vary too",
		`forward: [X-Forwarded-Host]`:                                  "shape the response that all get",
		`headers: {Accept: text/html}`:                                 "is in headers too",
		`rules: [{path: /a|b}]`:                                        `/a%7Cb expected`,
		`rules: [{ttl: 1s}]`:                                           `rules[0].path: "": a glob that begins with /`,
		`rules: [{path: "/a?b=*"}]`:                                    "do not see the query",
		`rules: [{path: "/a b"}]`:                                      "matches no request",
		`rules: [{path: "/a*"}, {path: "/a/*/b"}]`:                     `rules[1].path: "/a/*/b" never counts`,
		`rules: [{path: /a, ttl: -1s}]`:                                "negative",
		`rules: [{path: /a, ttl: 1s, pass: true}]`:                     "nothing is stored",
		`rules: [{path: /a, status_ttl: {200: 1s}}]`:                   "the key ttl",
		`rules: [{path: /a, status_ttl: {4xx: 1s}}]`:                   "like 404",
		`rules: [{path: /a, status_ttl: {304: 1s}}]`:                   "never stored",
		`rules: [{path: /a, status_ttl: {404: -1s}}]`:                  "negative",
		`rules: [{path: /a, ignore_no_cache: true, pass: true}]`:       "nothing is stored",
		`rules: [{path: /a, drop_cookies: true}]`:                      `"*" for all`,
		`rules: [{path: /a, drop_parameters: "a, b"}]`:                 "globs of names",
		`rules: [{path: /a, response_headers: {X-A: "a\r\nB: c"}}]`:    "without control characters",
		`rules: [{path: /a, response_headers: {set-cookie: a=1}}]`:     "use drop_cookies",
		`rules: [{path: /a, response_headers: {Content-Length: "1"}}]`: "handled by the mirror",
		`rules: [{path: /a, response_headers: {X-A: a, x-a: b}}]`:      "twice",
		`rules: [{path: /a, invalidate: "/a/*"}]`:                      "a prefix without *",
		`rules: [{path: /a, invalidate: [none, /b]}]`:                  "or only none",
	} {
		o := mirror.Defaults()
		o.Address, o.Listen = "https://origin.example", ":8081"
		err := strictyaml.Unmarshal([]byte(text), &o)
		if err == nil {
			err = o.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q and no secret", text, err, want)
		}
	}
}

func TestTheFirstRuleThatMatchesThePathCounts(t *testing.T) {
	o := parse(t, `{headers: {Host: m.example}, vary: [], rules: [{path: /a/b, ttl: 0s}, {path: "/a/*", ttl: 1m, invalidate: /}, {path: "*.zip", pass: true}]}`)
	if err := o.Validate(); err != nil {
		t.Fatal(err)
	}
	if r := o.Rule("/a/b?c"); r.TTL == nil || *r.TTL != 0 {
		t.Errorf("/a/b?c has the rule %+v", r)
	}
	if r := o.Rule("/a/b/c.zip"); r.TTL == nil || *r.TTL != time.Minute {
		t.Errorf("/a/b/c.zip has the rule %+v", r)
	}
	if !o.Rule("/c.zip").Pass || o.Rule("/c?d.zip").Pass {
		t.Error("*.zip must match paths, and no queries")
	}
}

func TestASecretInHeadersIsACredentialOfTheNode(t *testing.T) {
	for text, want := range map[string]bool{
		`headers: {Host: a}`: false, `token_file: a`: true, `headers: {authorization: a}`: true, `headers: {X-Api-Key: a}`: true,
		`{credentials: separate, headers: {X-Api-Key: a}}`: false,
		`headers: {X-Art-Api: "${env.PATH}"}`:              true, `headers: {host: "${env.PATH}"}`: false,
	} {
		if o := parse(t, text); o.OwnCredential() != want {
			t.Errorf("%s: OwnCredential() = %v", text, !want)
		}
	}
}
