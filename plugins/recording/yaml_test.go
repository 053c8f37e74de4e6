package recording_test

import (
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/recording"
)

func TestYAMLIsReadAsItWasWritten(t *testing.T) {
	type fixture struct {
		Text  string            `yaml:"text"`
		Body  *string           `yaml:"body"`
		Pairs map[string]string `yaml:"pairs"`
		Form  map[string]any    `yaml:"form"`
	}
	for _, text := range []string{
		"", "web", "GET http://h/a?b=c#d", "a: b", "a #b", "a:", "null", "true", "no", "1.0", "0x10", "~", " a ", "a\r\nb\r\n", "\n\n a\n", "\ta", "\x00\x1b[2J\x7f",
		`{"a":"\n"}`, "'", `a"b\`, "- a", "*a", "&a", "<<", "a,b]", "ü\u2028\u0085\ufeff😀", "${HOME}", "---", "2026-01-02", "a - b", "a | b", "a ? b", "a 'b", "a<<", "a *b &c !d",
	} {
		want := fixture{text, &text, map[string]string{text: text}, map[string]any{text: []any{text, map[string]any{"k": text}, []any{nil, true, 0.5, []any{}}}}}
		written, err := recording.YAML(want)
		var got fixture
		if err == nil {
			err = strictyaml.Unmarshal(written, &got)
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q is written as\n%sand read as %#v, %v", text, written, got, err)
		}
	}
	if written, err := recording.YAML(fixture{Text: "\xff"}); err == nil {
		t.Errorf("what is not UTF-8 is written as %s", written)
	}
}
