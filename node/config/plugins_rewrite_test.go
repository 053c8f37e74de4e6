package config

import (
	"regexp"
	"strings"
	"testing"
)

func TestARewriteWithoutEffectIsAWarning(t *testing.T) {
	const (
		member = `registries: [{name: m, type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:8081"}, {name: c, type: consul, kv: [app/]}]`
		leaf   = `parent: {address: ["127.0.0.1:1"]}` + "\n" + `mirrors: [{name: m, listen: "127.0.0.1:8081"}]`
		hides  = "plugin: hide.js, may: [deny, rewrite]"
		allows = `plugin: "builtin:allow-list", may: [deny, rewrite], registries: [m]`
	)
	named := regexp.MustCompile(`rewrite has no effect on [a-z ]+ (\S+),`)
	for _, c := range []struct{ node, filter, want string }{
		{member, hides + ", registries: [m]", "m"},
		{member, hides, "m c.kv"},
		{leaf, hides, "m"},
		{member, "plugin: hide.js, may: [deny]", ""},
		{member, allows + ", config: {paths: [a]}", ""},
		{member, allows + ", config: {rewrite: [{from: a, to: b}]}", "m"},
	} {
		_, warnings, err := Source{}.Parse([]byte(c.node + "\nfilters: [{name: f, on_failure: closed, " + c.filter + "}]\n"))
		var got []string
		for _, match := range named.FindAllStringSubmatch(strings.Join(warnings, "\n"), -1) {
			got = append(got, match[1])
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, %v; want warnings for %q", c.filter, warnings, err, c.want)
		}
	}
}
