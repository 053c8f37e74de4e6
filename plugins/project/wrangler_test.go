package project

import (
	"fmt"
	"strings"
	"testing"
)

var samples = map[string]string{"wrangler.toml": `
main = "a.ts"
routes = ["a.test/a/*", {pattern = "b.test"}]
vars = {A = 1, binding = "b"}
secrets.required = ["KEY"]
assets.directory = "public"
later_kind.binding = "NEW"
[[durable_objects.bindings]]
name = "ROOM"
[env.live]
vars.B = [true]
kv_namespaces = [{binding = "KV"}]
`, "wrangler.jsonc": `{
// "main": "old.ts",
"main": "a.ts", "routes": ["a.test/a/*", {"pattern": "b.test"}], "vars": {"A": 1, "binding": "b",}, "secrets": {"required": ["KEY"]},
"assets": {"directory": "public"}, "later_kind": {"binding": "NEW"}, "durable_objects": {"bindings": [{"name": "ROOM"}]},
"env": {"live": {"vars": {"B": [true]}, "kv_namespaces": [{"binding": "KV"}]}},
} // the end`}

func TestAllFormatsDeclareTheSameInEachEnvironment(t *testing.T) {
	for file, text := range samples {
		for environment, want := range map[string]string{
			"":     "a.ts map[A:1 binding:b] [KEY] [{ASSETS assets} {NEW later_kind} {ROOM durable_objects}] [a.test/a/* b.test]\n",
			"live": "a.ts map[B:[true]] [] [{ASSETS assets} {KV kv_namespaces}] [a.test/a/* b.test]\n",
		} {
			p, err := parseWrangler(file, []byte(text), environment)
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprintln(p.Entry, p.Vars, p.Secrets, p.Bindings, p.Routes); got != want {
				t.Errorf("%s in %q: %swant %s", file, environment, got, want)
			}
		}
	}
}

func TestAMistakeInWranglersFileSaysWhatIsRight(t *testing.T) {
	for _, c := range [][3]string{
		{".toml", "name = 'a'", "main: missing"},
		{".toml", "\nmain = ", "line 2"},
		{".toml", "secrets.required = 'A'", "secrets.required: a list expected"},
		{".toml", "[env.live]", `CLOUDFLARE_ENV is "lvie"; one of [live] expected`},
		{".json", "[]", "the top level: an object expected"},
		{".json", "{\n,", "line 2"},
	} {
		if _, err := parseWrangler(c[0], []byte(c[1]), "lvie"); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: %v, want %s", c[1], err, c[2])
		}
	}
}

func FuzzWrangler(f *testing.F) {
	for file, text := range samples {
		f.Add(file, []byte(text), "live")
	}
	f.Fuzz(func(t *testing.T, file string, text []byte, environment string) {
		if p, err := parseWrangler(file, text, environment); err == nil && p.Entry == "" {
			t.Error("a project without an entry")
		}
	})
}
