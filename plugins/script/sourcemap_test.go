package script_test

import (
	"encoding/base64"
	"testing"

	"github.com/edgecache/edgecache/plugins/script"
)

func inlineMap(mappings string) string {
	return "\n//# sourceMappingURL=data:application/json;base64," +
		base64.StdEncoding.EncodeToString([]byte(`{"version": 3, "sources": ["a.ts", "lib/b.ts"], "mappings": "`+mappings+`"}`)) + "\n"
}

func TestASourceMapTranslatesPlaces(t *testing.T) {
	m := script.ReadSourceMap("x.js", []byte(inlineMap(";AAgBE,ICfDA,E;;EDCA;AKAA")))
	for message, want := range map[string]string{
		"x.js:1:1: before all":          "x.js:1:1: before all",
		"x.js:2:1 and f (x.js:2:4)":     "a.ts:17:3 and f (a.ts:17:3)",
		"x.js:2:5":                      "lib/b.ts:2:2",
		"x.js:2:7: of the bundler":      "x.js:2:7: of the bundler",
		"x.js:3:1 x.js:4:2 x.js:4:3":    "x.js:3:1 a.ts:3:2 a.ts:3:2",
		"x.js:5:1: no such source y:2:": "x.js:5:1: no such source y:2:",
	} {
		if got := m.Translate(message); got != want {
			t.Errorf("%s becomes %s, want %s", message, got, want)
		}
	}
	for _, text := range []string{"", inlineMap(`"`), inlineMap("") + "!", inlineMap("ü!,gggggggggggggg")} {
		if got := script.ReadSourceMap("x.js", []byte(text)).Translate("x.js:1:1"); got != "x.js:1:1" {
			t.Errorf("the broken map %q gives %s", text, got)
		}
	}
}

func TestAnErrorNamesTheSourceOfABundle(t *testing.T) {
	_, err := startFilter(t, "", `throw new Error("no");`+inlineMap(";ACgBA"), discard)
	wantError(t, err, "lib/b.ts:17:1: Error: no")
}
