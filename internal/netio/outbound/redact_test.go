package outbound_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEachSecretThatWasReadIsRedacted(t *testing.T) {
	path := t.TempDir() + "/token"
	testkit.WriteFile(t, path, "from-a-file\n")
	t.Setenv("REDACTED_KEY", "from-a-variable")
	c := outbound.Credentials{TokenFile: path, Headers: map[string]string{
		"X-A": "Key ${env.REDACTED_KEY}", "X-Api-Key": "from-a-header", "X-Stage": "stage-one",
	}}
	if _, err := c.Header(); err != nil {
		t.Fatal(err)
	}
	for _, s := range []outbound.Secret{outbound.Token("token", "from-a-text\n", ""), outbound.Password("password", `a "b"/c`, "")} {
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
	}
	got := outbound.Redact(`from-a-file from-a-variable from-a-header from-a-text a "b"/c a \"b\"\/c a+%22b%22%2Fc stage-one http://u:p@h`)
	if want := "*** *** *** *** *** *** *** stage-one http://***@h"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestARedactorHidesWholeSecretsAndNoWords(t *testing.T) {
	var r outbound.Redactor
	r.Remember("a", "consul", "k-1", "first-1234", "1234-second", "first-1234-and-more")
	for text, want := range map[string]string{
		"registry consul, k-1":  "registry consul, k-1",
		"first-123":             "first-123",
		"<first-1234-second>":   "<***>",
		"<first-1234-and-more>": "<***>",
		"first-1234,first-1234": "***,***",
	} {
		if got := r.Redact(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestASecretIsHiddenInAQuotedRequest(t *testing.T) {
	const secret = "MADE\"u\\p<&>/ \x01é"
	inJSON := func(text string) string {
		b, _ := json.Marshal(text)
		return string(b)
	}
	escapes := []func(string) string{inJSON, url.QueryEscape, url.PathEscape, func(text string) string { return fmt.Sprintf("%q", text) }}
	var r outbound.Redactor
	r.Remember("a", secret)
	for _, inner := range escapes {
		for _, outer := range escapes {
			if got := r.Redact(outer(inner(secret))); strings.Contains(got, "MADE") {
				t.Error(got)
			}
		}
	}
}

func TestRenewedSecretsDisplaceOnlyOldOnesOfTheirSource(t *testing.T) {
	var r outbound.Redactor
	r.Remember("other", "secret-0.")
	for i := range 1000 {
		r.Remember("file", fmt.Sprintf("secret-%d.", i), "still-in-use")
	}
	if got := r.Redact("secret-0. secret-1. secret-998. secret-999. still-in-use"); got != "*** secret-1. *** *** ***" {
		t.Error(got)
	}
}

func TestAnEchoLosesEvenPlainWords(t *testing.T) {
	sent := append(outbound.HeaderParts("Authorization", "Basic YXBwOm5hY29z"), outbound.HeaderParts("Cookie", "a=crumb; b=on")...)
	if got := outbound.WithoutEcho("Basic YXBwOm5hY29z is nacos, with crumb on", sent); strings.Count(got, "***") != 3 || !strings.HasSuffix(got, " on") {
		t.Error(got)
	}
}
