package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// parseProject reads a handler with these keys, in the folder of a Worker that returns an expression.
func parseProject(t *testing.T, wrangler, expression, keys string) (*Config, string, error) {
	t.Helper()
	t.Chdir(filepath.Dir(testkit.Files(t, "wrangler.toml", "name = 'app'\nmain = 'a.js'\n"+wrangler, "a.js", "export default {fetch: (r, env) => "+expression+"}", ".dev.vars", "UNSET=a")))
	cfg, warnings, err := Source{Environ: []string{"STRIPE=sesame", "EMPTY=", "EDGECACHE_TOKEN=made-up"}}.Parse(withHandlers("[{" + keys + "}]"))
	return cfg, strings.Join(warnings, "\n"), err
}

func TestAProjectsVariablesAndSecretsBecomeItsConfig(t *testing.T) {
	for _, c := range []struct{ wrangler, expression, keys, config, warning string }{
		{"vars = {A = 1, B = 2}\nsecrets.required = ['STRIPE']", "0", "config: {B: 3}", "map[A:1 B:3 STRIPE:sesame]", ""},
		{"", "env.STRIPE ?? ''", "", "map[STRIPE:sesame]", "gets the variable STRIPE"},
		{"compatibility_date = '2026-08-04'", "process.env.STRIPE", "", "map[STRIPE:sesame]", "gets the variable STRIPE"},
		{"", "globalThis.process?.env.UNSET", "", "map[]", "and not .dev.vars"},
		{"secrets.required = []", "env.UNSET ?? 1", "", "map[]", ""},
		{"", "env.A", `config: {A: "${env.STRIPE}"}`, "map[A:sesame]", ""},
		{"vars.STRIPE = 'a'", "0", "", "map[STRIPE:a]", "has its value from vars"},
		{"ai.binding = 'AI'\nservices = [{binding = 'API'}]", "[env.AI, env.API, env.STRIPE]", "config: {AI: null, STRIPE: null}, bindings: {API: shop}", "map[AI:<nil> STRIPE:<nil>]", ""},
		{"route = 'a.test/api/*'", "0", "", "map[]", "gets all requests"},
		{"route = 'a.test/*'", "0", "paths: [/a]", "map[]", "the requests for its paths on any host"},
		{"env.live = {}", "0", "", "map[]", "the environments [live]"},
		{"compatibility_flags = ['nodejs_compat', 'no_global_navigator']", "0", "", "map[]", "compatibility_flags of wrangler.toml: no_global_navigator\n"},
		{"triggers.crons = []\nlater_key = 1\nobservability.enabled = true\nservices = []", "0", "", "map[]", "keys of wrangler.toml: later_key, triggers\n"},
		{"build.command = 'make'", "0", "", "map[]", "does not run build.command"},
	} {
		cfg, warnings, err := parseProject(t, c.wrangler, c.expression, "plugin: ., "+c.keys)
		if err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		if f := cfg.Filters[0]; f.Name != "app" || fmt.Sprint(f.Config) != c.config || !strings.Contains(warnings, c.warning) {
			t.Errorf("%v: %s has %v, and warns %q", c, f.Name, f.Config, warnings)
		}
		shown, err := cfg.Effective()
		if err == nil {
			_, _, err = Source{}.Parse([]byte(shown))
		}
		if err != nil || strings.Contains(shown+warnings, "sesame") {
			t.Errorf("%v: %v\n%s", c, err, shown)
		}
	}
}

func TestWhatAProjectLacksIsAMistake(t *testing.T) {
	for _, c := range [][4]string{
		{"secrets.required = ['UNSET']", "0", "", "handlers[0].config: the script needs env.UNSET"},
		{"", "env.UNSET", "", ".dev.vars is for development"},
		{"", "env.UNSET ?? 'open'", "", "secrets = {required = []}"},
		{"", "env.EMPTY", "", "no variable EMPTY"},
		{"", "env.EDGECACHE_TOKEN", "", "of the node itself"},
		{"secrets.required = []", "env.STRIPE", "", "neither in vars nor"},
		{"kv_namespaces = [{binding = 'KV'}]", "0", "", "bindings: {KV: NAME}"},
		{"d1_databases = [{binding = 'DB'}]", "0", "bindings: {DB: shop}", "nothing of that kind"},
		{"", "0", "managed: true", "need one file"},
		{"", "=", "", "handlers[0].plugin: a.js:1:"},
	} {
		if _, _, err := parseProject(t, c[0], c[1], "plugin: ., "+c[2]); err == nil || !strings.Contains(err.Error(), c[3]) {
			t.Errorf("%q: %v", c, err)
		}
	}
}

func TestAWorkerInOneFileIsWarnedOfWhatItLacks(t *testing.T) {
	cfg, warnings, err := parseProject(t, "vars = {A = 1, B = 2}", "env.STRIPE", "plugin: a.js, config: {B: 3}")
	if err != nil || len(cfg.Filters[0].Config) != 1 || !strings.Contains(warnings, "lacks env.A, env.STRIPE,") {
		t.Errorf("%v, %q", err, warnings)
	}
}
