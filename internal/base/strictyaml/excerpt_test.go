package strictyaml

import (
	"strings"
	"testing"
)

func TestMistakesTellNoValues(t *testing.T) {
	for text, want := range map[string]string{
		"  token: s3cret": "  token: …",
		"  - {token: s3cret, b: [s3cret, 's3, cret']}": "  - {token: …, b: […, …]}",
		"token s3cret":                            "…",
		"token:s3cret":                            "…",
		"token=s3cret: x":                         "…",
		"token: s3cret: x":                        "token: …",
		"token: \"s3cret":                         "token: …",
		"- 's3cret: x'":                           "- …",
		"{a: s3cret: x, \"b\": s3cret}":           "{a: …, \"b\": …}",
		"# token: s3cret":                         "…",
		"  - &s3cret {<<: *s3cret, a: !s3cret b}": "  - … {<<: …, a: … …}",
		"Authorization: Bearer s3cret":            "Authorization: …",
		"\tname:":                                 "\tname:",
		"list: [":                                 "list: [",
		strings.Repeat("s3cret", 40) + ": s3cret # s3c": "…",
	} {
		if got, _, _ := strings.Cut(excerptOfKeys(text, position{1, 1}), "\n"); got != "    1 | "+want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestTheCaretStandsBelowWhatIsWrong(t *testing.T) {
	const text = "  - {name: a long value, kind: oval, side: 3} "
	for word, want := range map[string]string{"name": "name", "a long": "… , k", "long": "… , k", "kind": "kind", "oval": "… , s", "3}": "…}", "}": "}"} {
		line, caret, _ := strings.Cut(excerptOfKeys(text, position{1, strings.Index(text, word) + 1}), "\n")
		if below := string([]rune(line)[strings.Index(caret, "^"):]); !strings.HasPrefix(strings.ReplaceAll(below, " ", ""), strings.ReplaceAll(want, " ", "")) {
			t.Errorf("%s: the caret stands below %q, want %q\n%s\n%s", word, below, want, line, caret)
		}
	}
}

func TestNoMistakeRepeatsASecret(t *testing.T) {
	for _, text := range []string{
		"wait: s3cret-in-the-wrong-place", "hosts: s3cret", "zones: s3cret", "window: s3cret", "shapes: [s3cret]", "hosts: *s3cret", "hosts: !s3cret x", "{host:s3cret}", "host=s3cret: 1",
		"name: \"s3cret", "name: s3cret: x", "name: @s3cret", "name: `s3cret", "name: %s3cret\n s3cret: x", "name: [s3cret", "name: {s3cret", "name: a\nhost s3cret\n",
		"s3cret", "name: a\n\thost: s3cret", "host\u00a0: s3cret", "name: 's3cret' s3cret", "name: a\n  host: s3cret", "---\nname: a\n---\nhost: s3cret",
	} {
		if _, got := read(text); got == "" || strings.Contains(got, "s3cret") {
			t.Errorf("%q: %q; a mistake without the secret expected", text, got)
		}
	}
}
