package config

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/testkit"
)

// TestTheManualHasEveryKeyWithItsDefault compares the tables of keys in the
// manual with the configuration. Registries, feeds and filters have their tables
// on their own pages, and a test of their own.
func TestTheManualHasEveryKeyWithItsDefault(t *testing.T) {
	program, order := map[string]string{}, []string{}
	add := func(path string, v reflect.Value) {
		value, err := (&Config{}).valueText(setting{path: path, value: v})
		if err != nil {
			t.Fatal(err)
		}
		program[path] = strings.Trim(strings.ReplaceAll(value, `"`, ""), "[]{}")
		order = append(order, path)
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

	if *update {
		path := testkit.InRepository(t, "docs/reference/configuration.md")
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, path, withKeys(string(page), order, program))
	}
	manual := map[string]string{}
	for _, row := range testkit.ManualRows(t, "reference/configuration.md", "| key | default | meaning |") {
		key := testkit.CodeSpans(row[0])[0]
		if _, twice := manual[key]; twice {
			t.Errorf("docs/reference/configuration.md has %s twice", key)
		}
		if manual[key] = strings.Trim(row[1], "`"); row[2] == "" {
			t.Errorf("docs/reference/configuration.md does not say what %s means", key)
		}
	}
	for key, value := range program {
		if said, ok := manual[key]; !ok {
			t.Errorf("docs/reference/configuration.md lacks %s; run this test with -update", key)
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

var rowOfKey = regexp.MustCompile("(?m)^\\| `([a-z0-9_.\\[\\]]+)` \\|[^|\n]*\\|(.*)\\|\n")

// withKeys gives a page's tables the keys and the defaults of the code. The meanings stay, because
// the page is their source. A new key gets a row without one, after the key before it in the code.
func withKeys(page string, keys []string, defaults map[string]string) string {
	added, last := map[string]string{}, ""
	for _, key := range keys {
		if strings.Contains(page, "\n| `"+key+"` |") {
			last = key
		} else {
			added[last] += rowOf(key, defaults[key], " ")
		}
	}
	return rowOfKey.ReplaceAllStringFunc(page, func(line string) string {
		cells := rowOfKey.FindStringSubmatch(line)
		if _, exists := defaults[cells[1]]; !exists {
			return ""
		}
		return rowOf(cells[1], defaults[cells[1]], cells[2]) + added[cells[1]]
	})
}

func rowOf(key, value, meaning string) string {
	if value != "" {
		value = "`" + value + "` "
	}
	return "| `" + key + "` | " + value + "|" + meaning + "|\n"
}

func TestAnUpdateTakesKeysAndDefaultsFromTheCode(t *testing.T) {
	page := "text\n| `a` | `1` | first |\n| `gone` | | old |\n| `c` | `3` | third |\n"
	got := withKeys(page, []string{"a", "b", "c"}, map[string]string{"a": "10", "b": "2", "c": ""})
	if want := "text\n| `a` | `10` | first |\n| `b` | `2` | |\n| `c` | | third |\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
