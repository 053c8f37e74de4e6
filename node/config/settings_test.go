package config

import (
	"strings"
	"testing"
)

func TestAnUnknownSettingIsOfferedOnlyKeysThatWouldBeAccepted(t *testing.T) {
	const mirror = `registries: [{name: m, type: http, address: "http://a", listen: "127.0.0.1:8081"}]`
	for set, want := range map[string]string{
		"registries.m.tll=1s":  "did you mean registries.m.ttl?",
		"registries.m.wach=no": "known here: name, type, timeout, retries, rate, ttl,",
		"http.cert=a":          "did you mean http.tls.cert?",
		"cache.foo=1":          "known here: ",
	} {
		if got := refused(t, mirror, nil, []string{set}); !strings.Contains(got, want) || strings.Contains(got, "watch") {
			t.Errorf("--set %s: %s\nwant %q", set, got, want)
		}
	}
}
