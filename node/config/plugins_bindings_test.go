package config

import (
	"strings"
	"testing"
)

func TestBindingsAndBackendsAreChecked(t *testing.T) {
	const others = `, {name: vendor, type: http, address: "http://127.0.0.1:3", token: secret}, {name: consul, type: consul, kv: [flags/]}]`
	for keys, want := range map[string]string{
		`allow: vendor`: "",
		`bindings: {V: vendor, A: "consul.kv/flags/*", B: consul.kv, C: consul/web}`: "",
		`pool: 1`:                                       "registries[1].listen: missing; a mirror needs a port",
		`bindings: {V: "vendor/a*"}`:                    "V: a mirror is granted as a whole",
		`allow: vendor, bindings: {A: redis}`:           `handlers[0].bindings: A: "redis" is no registry`,
		`allow: vendor, bindings: {A: "consul.kv/a/*"}`: "add such a prefix to kv",
		`allow: vendor, bindings: {A: consul.kv/fl}`:    "add such a prefix to kv",
		`allow: vendor, bindings: {A: "consul/*a"}`:     "the beginning of its names",
		`allow: vendor, bindings: {a-b: consul}`:        "letters, digits and _",
		`bindings: {V: vendor}, config: {V: 1}`:         "V is a key of config too",
	} {
		text := `registries: [{name: shop, type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:2", handlers: [{plugin: a.js, ` + keys + "}]}" + others
		if _, _, err := (Source{}).Parse([]byte(text)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", keys, err, want)
		}
	}
}
