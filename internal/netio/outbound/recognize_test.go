package outbound_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestSecretsAreRecognizedByTheirNames(t *testing.T) {
	for want, names := range map[bool]string{
		true:  "password api_key apiKey X-API-Key client_secret aws_secret_access_key accessToken Authorization Set-Cookie SecretID tokens",
		false: "url token_url token_type key zone_key keyspace author passing secret_file",
	} {
		for name := range strings.FieldsSeq(names) {
			if outbound.IsSecretName(name) != want {
				t.Errorf("%s: want %t", name, want)
			}
		}
	}
}

func TestSecretsAreFoundAtAnyDepth(t *testing.T) {
	config := map[string]any{"url": "u", "key": "a", "sites": []any{map[string]any{"password": 1234567890.0, "auth": map[string]any{"x": "b", "on": true}}}}
	for want, got := range map[string][]string{
		"1234567890 a b": outbound.SecretsOfConfig(config),
		"t":              outbound.SecretsOfBody(`{"Key":"web","data":[{"access_token":"t"}]}`),
		"s/t":            outbound.SecretsOfBody("key=web&client_secret=s%2Ft"),
	} {
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("%q, want %s", got, want)
		}
	}
	if masked := outbound.ReplaceSecrets(config, strings.ToUpper); masked["key"] != "A" || masked["url"] != "u" || config["key"] != "a" {
		t.Errorf("%v from %v", masked, config)
	}
}
