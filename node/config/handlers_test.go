package config

import (
	"fmt"
	"strings"
	"testing"
)

func withHandlers(list string) []byte {
	return []byte(`registries: [{name: shop, type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:2", handlers: ` + list + "}]")
}

func TestAMirrorsHandlersBecomeEntriesOfFilters(t *testing.T) {
	source := Source{Environ: []string{"KEY=s3cret"}, Origin: Origin{Address: "http://127.0.0.1:3", Handlers: []string{"dist/My_App.bundle.js"}}}
	text := withHandlers(`[{plugin: a.js, paths: [/, "/api/*"], allow: origin, config: {API_KEY: "${env.KEY}"}}, {plugin: a.js, name: b}]`)
	cfg, _, err := source.Parse(append(text, "\nfilters: [{name: first, plugin: f.js}]"...))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range cfg.Filters {
		got = append(got, fmt.Sprintf("%s %v %q %v %v", f.Name, f.Registries, []string(f.Services), f.Allow, f.Config))
	}
	if want := `first [*] ["*"] [] map[]; a [shop] ["" "api/*"] [origin] map[API_KEY:s3cret]; b [shop] ["*"] [] map[]; my-app [origin] ["*"] [] map[]`; strings.Join(got, "; ") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, "; "), want)
	}
	plain, _, err := Source{}.Parse(withHandlers("[]"))
	if err != nil || plain.Registries[0].SettingsDigest() != cfg.Registries[0].SettingsDigest() || plain.Registries[0].Shape() != cfg.Registries[0].Shape() {
		t.Errorf("a handler changes its mirror (%v)", err)
	}
}

func TestAMistakeInAMirrorsHandlersNamesItsKey(t *testing.T) {
	for list, want := range map[string]string{
		`[{plugin: a.js, paths: [admin]}]`:   `registries[0].handlers[0].paths: "admin" would match no request`,
		`[{plugin: a.js, paths: [/a%20b]}]`:  "a decoded path",
		`[{plugin: a.js}, {plugin: b/a.js}]`: `registries[0].handlers[1].name: "a" is taken`,
		`[{plugin: a.js, allow: [stock]}]`:   `registries[0].handlers[0].allow: "stock" is no `,
		`[{paths: [/a]}]`:                    "registries[0].handlers[0].plugin",
		`[{plugin: a.js, managed: true}]`:    "registries[0].handlers[0].managed",
	} {
		if _, _, err := (Source{}).Parse(withHandlers(list)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", list, err, want)
		}
	}
}

func TestAHandlersPathThatIsWrittenAsARouteGetsAWarning(t *testing.T) {
	const route, nothing, one = "may never run", "matches no request", "only this one path"
	for globs, want := range map[string]string{
		`"/u/:id/x"`: route, `"/{a,b}/*"`: route, `"/q?key=*"`: route, `"/files/*path"`: route, `"/a/*, /b/*"`: route, `"/a|/b"`: route,
		`"/a/../b/*"`: nothing, `"/./a"`: nothing, `"/admin/"`: one, `"/admin/.*"`: "regular expression",
		`"/büro/*", "/v?/a:b", "/", "/*.php", "/.well-known/*", "/a/", "/a/*"`: "",
	} {
		_, warnings, err := Source{}.Parse(withHandlers(`[{plugin: a.js, paths: [` + globs + `]}]`))
		if said := strings.Join(warnings, "\n"); err != nil || !strings.Contains(said, want) || want == "" && strings.Contains(said, "handlers[0]") {
			t.Errorf("%s: %q, %v", globs, warnings, err)
		}
	}
}
