package strictyaml

import (
	"strings"
	"testing"
)

func TestACommentInJSONIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"hosts:\n  - a\n- b\n":                              "x.yaml:3:1: an item where a key is expected",
		"// all\n{\n  \"name\": \"a\"\n}":                   "x.yaml:1:1: JSON has no comments",
		"{\n  // who\n  \"name\": \"a\"\n}":                 "x.yaml:2:3: JSON has no comments",
		"{\n  \"name\": \"a\", // who\n\n  \"on\": true\n}": "x.yaml:2:16: JSON has no comments",
		"{\n  /* who */\n  \"name\": \"a\"\n}":              "x.yaml:2:3: JSON has no comments",
		"{\"hosts\": [ //all\n\"a\"]}":                      "x.yaml:1:13: JSON has no comments",
	} {
		if _, wrong := read(text); !strings.Contains(wrong, want) {
			t.Errorf("%q: %q, want %q", text, wrong, want)
		}
	}
	if got, wrong := read("hosts: [//a/b, /*, '// c']"); wrong != "" || len(got.Hosts) != 3 {
		t.Errorf("slashes in items: %q, %q", got.Hosts, wrong)
	}
	if _, wrong := read("name: \"a, //b\"\n  on: true\n"); wrong == "" || strings.Contains(wrong, "comment") {
		t.Errorf("slashes in quotes: %q", wrong)
	}
}

func TestLinesAreCountedAlikeWithAllLineEnds(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		text := strings.ReplaceAll("# a\n# b\nname: a\nwait: 5\n", "\n", end)
		if _, wrong := read(text); !strings.Contains(wrong, "x.yaml:4:7: ") || !strings.Contains(wrong, "4 | wait: …\n") {
			t.Errorf("%q: %q", end, wrong)
		}
	}
}

func TestAReferenceInBracketsNeedsQuotes(t *testing.T) {
	for _, text := range []string{"{name: ${env.A}}", "hosts: [a,\n  ${env.A}]", "{name: é ${env.A}, on: true}", "{name: http://u:${env.A}@x}"} {
		if _, wrong := read(text); !strings.Contains(wrong, "a value with ${…} needs quotes") {
			t.Errorf("%q: %q", text, wrong)
		}
	}
	if _, wrong := read("{name: '${env.A}' on: true}"); wrong == "" || strings.Contains(wrong, "needs quotes") {
		t.Errorf("a missing comma: %q", wrong)
	}
}
