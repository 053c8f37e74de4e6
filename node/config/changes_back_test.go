package config_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestGoingBackNeverRestoresAccess(t *testing.T) {
	token := fmt.Sprintf("{name: ci, sha256: %s, scopes: [read]}", strings.Repeat("ab", 32))
	const (
		mirror = "- {name: site, type: http, address: \"http://site.test\", listen: \"127.0.0.1:8080\"}\n"
		zone   = "- {name: zone, plugin: prefers1.wasm, config: {near: 1}}\n"
		tenant = "- {name: tenant, plugin: hides1.wasm, config: {shows: 1}}\n"
	)
	former := "http: {tokens: [" + token + "]}\ncache: {ttl: 10s}\nregistries:\n" +
		"- {name: depot, type: wasm, plugin: depot1.wasm, config: {up: UP}, services: [\"*\"]}\n- {name: consul, type: consul, ttl: 20s, kv: [a/, b/]}\n" + mirror +
		"filters:\n" + zone + tenant + "- {name: door, plugin: denies1.wasm, may: [drop, deny]}\n- {name: guard, plugin: handler1.wasm}\n"
	// Each edit comes together with these, which always go back.
	faulty := strings.NewReplacer("depot1", "depot2", "up: UP", "up: up", "near: 1", "near: 2").Replace
	for _, tc := range []struct{ from, to, kept string }{
		{"ttl: 10s", "ttl: 11s", "[]"},
		{"ttl: 20s", "ttl: 21s", "[]"},
		{"hides1", "hides2", "[]"},
		{mirror, mirror + "- {name: more, type: consul}\n", "[]"},
		{tenant, tenant + "- {name: more, plugin: prefers2.wasm}\n", "[]"},
		{token, "", "[http.tokens]"},
		{"[read]}]}\ncache: {ttl: 10s}", "[metrics]}]}\ncache: {ttl: 11s}", "[cache http.tokens]"},
		{"handler1", "handler2", "[filters.guard]"},
		{"denies1", "denies2", "[filters.door]"},
		{"shows: 1", "shows: 0", "[filters.tenant]"},
		{tenant, "", "[filters.tenant]"},
		{tenant, tenant + "- {name: more, plugin: hides2.wasm}\n", "[filters.more]"},
		{zone + tenant, tenant + zone, "[filters]"},
		{`services: ["*"]`, `services: [web]`, "[registries.depot]"},
		{"kv: [a/, b/]", "kv: [a/]", "[registries.consul]"},
		{"8080\"", "8080\", require_token: true", "[registries.site]"},
		{mirror, "", "[registries.site]"},
	} {
		was, is := versionOf(t, former), versionOf(t, faulty(strings.Replace(former, tc.from, tc.to, 1)))
		before := is.Hash("k")
		back := is.Back(was)
		if kept := fmt.Sprint(was.Changes(back)); kept != tc.kept {
			t.Errorf("after %q in place of %q, a node keeps %s, want %s", tc.to, tc.from, kept, tc.kept)
		}
		if m := back.Modules.Of("adapter", "depot"); m.SHA256 != "depot1.wasm" || is.Hash("k") != before {
			t.Errorf("after %q, the adapter is %s, or the running configuration has changed", tc.to, m.SHA256)
		}
	}
}
