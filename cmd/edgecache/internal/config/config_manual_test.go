package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/strictyaml"
)

// TestTheManualHasEveryKeyWithItsDefault compares the tables of keys in the
// manual with the configuration. Registries, feeds and filters have their tables
// on their own pages, and a test of their own.
func TestTheManualHasEveryKeyWithItsDefault(t *testing.T) {
	program := map[string]string{}
	add := func(path string, v reflect.Value) {
		value, err := (&Config{}).valueText(setting{path: path, value: v})
		if err != nil {
			t.Fatal(err)
		}
		program[path] = strings.Trim(strings.ReplaceAll(value, `"`, ""), "[]{}")
	}
	entry := func(list string, fields []strictyaml.Field) {
		for _, f := range fields {
			add(list+"[]."+f.Key, f.Value)
		}
	}
	for _, l := range Defaults().settings() {
		if l.path != "registries" && l.path != "mirrors" && l.path != "feeds" && l.path != "filters" {
			add(l.path, l.value)
		}
	}
	entry("tokens", strictyaml.Fields(reflect.ValueOf(&httpd.Token{}).Elem()))
	entry("roles", strictyaml.Fields(reflect.ValueOf(&httpd.Role{}).Elem()))

	manual := map[string]string{}
	for _, row := range testkit.ManualRows(t, "reference/configuration.md", "| key | default | meaning |") {
		key := testkit.CodeSpans(row[0])[0]
		if _, twice := manual[key]; twice {
			t.Errorf("docs/reference/configuration.md has %s twice", key)
		}
		manual[key] = strings.Trim(row[1], "`")
	}
	for key, value := range program {
		if said, ok := manual[key]; !ok {
			t.Errorf("docs/reference/configuration.md lacks %s", key)
		} else if said != value {
			t.Errorf("docs/reference/configuration.md gives %s the default %q, it is %q", key, said, value)
		}
	}
	for key := range manual {
		if _, ok := program[key]; !ok {
			t.Errorf("docs/reference/configuration.md has %s, which does not exist", key)
		}
	}
}

func TestTheManualSaysWhatAReloadChanges(t *testing.T) {
	var manual []string
	for _, row := range testkit.ManualRows(t, "reference/configuration.md", "| section | keys |") {
		manual = append(manual, testkit.CodeSpans(row[1])...)
	}
	testkit.SameWords(t, "the reloadable key", slices.Clone(liveKeys), manual)
}
