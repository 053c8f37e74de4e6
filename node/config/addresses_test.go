package config

import (
	"reflect"
	"strings"
	"testing"
)

func TestAShortSpellingIsTheSameAsTheLongOne(t *testing.T) {
	const mirror = `type: http, listen: "127.0.0.1:8081", `
	for short, long := range map[string]string{
		`type: consul, address: "consul.example:8500", token: t`:      `type: consul, address: "http://consul.example:8500", token: t`,
		`type: consul, address: ["a.example:8501", "[::1]:1"]`:        `type: consul, address: ["https://a.example:8501", "http://[::1]:1"]`,
		`type: consul, address: "a.example:1", tls: {server_name: a}`: `type: consul, address: "https://a.example:1", tls: {server_name: a}`,
		`type: kubernetes, address: "a.example:16443"`:                `type: kubernetes, address: "https://a.example:16443"`,
		`type: mcp, address: "localhost:8080/v0", token: t`:           `type: mcp, address: "http://localhost:8080/v0", token: t`,
		mirror + `address: "api:8080", hosts: "files.example:443"`:    mirror + `address: "http://api:8080", hosts: "https://files.example:443"`,
		mirror + `address: "http://a", ttl: 7d, max_body: 1Gi`:        mirror + `address: "http://a", ttl: 168h, max_body: 1GiB`,
		`type: consul, rate: 5400/h, warm_rate: 120/m`:                `type: consul, rate: 1.5, warm_rate: 2`,
		`type: consul, rate: 5000/hour`:                               `type: consul, rate: 5000/h`,
		`type: redis, address: "redis://:p%40ss@a:1/2"`:               `type: redis, address: "redis://a:1", password: p@ss, database: 2`,
		`type: redis, address: "${env.URL}", database: 0`:             `type: redis, address: "rediss://a", username: me, password: pass`,
		`type: redis, address: ["redis://:p@a", "redis://:p@b/"]`:     `type: redis, address: ["redis://a", "redis://b/"], password: p`,
	} {
		environ := []string{"URL=rediss://me:pass@a/0"}
		got, _ := parse(t, "registries: [{name: r, "+short+"}]", environ, nil)
		want, _ := parse(t, "registries: [{name: r, "+long+"}]", environ, nil)
		if !reflect.DeepEqual(got.Registries, want.Registries) {
			t.Errorf("%s is\n%+v\nwant\n%+v", short, got.Registries[0].Options, want.Registries[0].Options)
		}
		printed, _ := got.Effective()
		if again, _ := parse(t, printed, nil, nil); again.Registries[0].Rate != got.Registries[0].Rate || strings.Contains(printed, "p@ss") {
			t.Errorf("%s is printed as\n%s", short, printed)
		}
	}
	if cfg, _ := parse(t, `tracing: {endpoint: "otel:4318"}`, nil, nil); cfg.Tracing.Endpoint != "http://otel:4318" {
		t.Errorf("tracing goes to %s", cfg.Tracing.Endpoint)
	}
}

func TestAnAddressWithTwoMeaningsIsRefused(t *testing.T) {
	for keys, want := range map[string]string{
		`type: mcp, address: "a.example"`:                                    "scheme http:// or https:// expected",
		`type: mcp, address: "a.example:8080", token: hidden`:                "http:// or https:// expected before host:port",
		`type: redis, address: "redis://hidden@a"`:                           "belong in username and password_file",
		`type: redis, address: "redis://:hidden@a", sentinel: {master: m}`:   "belong in username and password_file",
		`type: redis, address: "redis://:hidden@a", password: other`:         "has one password",
		`type: redis, address: ["redis://u:hidden@a", "redis://v:hidden@b"]`: "has one username",
		`type: redis, address: "redis://a/1", database: 0`:                   "has one database",
		`type: redis, address: "redis://:hidden@a?db=2"`:                     "without a query",
	} {
		got := refused(t, "registries: [{name: r, "+keys+"}]", nil, nil)
		if !strings.Contains(got, want) || !strings.Contains(got, "1 mistake") || strings.Contains(got, "hidden") {
			t.Errorf("%s: %s\nwant %q", keys, got, want)
		}
	}
}
