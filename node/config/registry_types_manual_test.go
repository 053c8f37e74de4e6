package config

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
)

// accessKeys stand in the table of registries.md for every type that has them.
var accessKeys = []string{"token", "token_file", "username", "password", "password_file", "tls"}

// usualTable is the heading of a table of keys. The types of feeds share a page, so theirs name the type.
const usualTable = "| key | default | meaning |"

func tableOfFeed(kind string) string { return "| key of `" + kind + "` | default | meaning |" }

func TestThePageOfEachTypeOfRegistryHasTheFormAndTheKeys(t *testing.T) {
	usual := defaultRegistry("", registryType{options: func() any { return nil }}, "")
	usualDefaults := defaultsOf(t, usual.fields())
	var listed []string
	for _, row := range testkit.ManualRows(t, "connect/registries.md", "| type | reads | `kind` |") {
		listed = append(listed, testkit.CodeSpans(row[0])...)
	}
	testkit.SameWords(t, "the type", slices.Collect(maps.Keys(registryTypes())), listed)

	for name, kind := range registryTypes() {
		if name == "merge" { // a merge reads no registry, and has only a section in the overview
			continue
		}
		t.Run(name, func(t *testing.T) {
			r := defaultRegistry(name, kind, "")
			text := checkTop(t, name)
			if r.Mirror() == nil { // a mirror maps no records, and no changes arrive
				checkForm(t, name)
			}
			elsewhere := accessKeys
			if name == "wasm" { // the table of filters has the keys that name a module
				elsewhere = slices.Concat(accessKeys, []string{"plugin", "manifest", "sha256", "managed", "config"})
			}
			checkKeys(t, "connect/"+name+".md", usualTable, defaultsOf(t, fieldsOf(r.Options)), elsewhere)
			all := defaultsOf(t, r.usedFields())
			for key, value := range usualDefaults {
				if own := "`" + key + ": " + all[key] + "`"; all[key] != value && all[key] != "" && key != "type" && key != "kind" && !strings.Contains(text, own) {
					t.Errorf("the page does not say that this type has the default %s", own)
				}
			}
		})
	}
}

func TestThePageOfFeedsHasAnExampleAndTheKeysOfEachType(t *testing.T) {
	for name, kind := range feedTypes() {
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(manualText(t, "connect/feeds"), "type: "+name) {
				t.Errorf("the page needs a configuration with type: %s", name)
			}
			checkKeys(t, "connect/feeds.md", tableOfFeed(name), defaultsOf(t, fieldsOf(kind.options())), accessKeys)
		})
	}
}

func TestTheManualHasTheKeysOfAllRegistriesFeedsAndFilters(t *testing.T) {
	r := defaultRegistry("", registryType{options: func() any { return nil }}, "")
	shared := defaultsOf(t, r.fields())
	for _, key := range accessKeys {
		shared[key] = ""
	}
	checkKeys(t, "connect/registries.md", usualTable, shared, nil)
	feed := defaultFeed("")
	checkKeys(t, "connect/feeds.md", usualTable, defaultsOf(t, feed.fields()), nil)
	filters := filter.Defaults()
	ofFilters := defaultsOf(t, fieldsOf(&filters))
	ofFilters["min_keep"] = "" // its default depends on the module's ABI
	checkKeys(t, "extend/plugins.md", usualTable, ofFilters, nil)
}

var aSection = regexp.MustCompile(`(?m)^## (.*)$`)

// checkTop checks that the page of a type begins with a configuration, and returns
// the page's text.
func checkTop(t *testing.T, kind string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/connect/" + kind + ".md")
	if err != nil {
		t.Fatal(err)
	}
	if top, _, _ := strings.Cut(string(text), "\n## "); !strings.Contains(top, "type: "+kind) || strings.Count(top, "\n") > 30 {
		t.Errorf("before its first section, the page needs a configuration with type: %s, within 30 lines", kind)
	}
	return string(text)
}

// checkForm checks that those of the usual sections which the page of a type has
// stand in the usual order. A page may leave sections out, and add its own.
func checkForm(t *testing.T, kind string) {
	t.Helper()
	usual := []string{"Settings", "How records are mapped", "How changes arrive", "Access and TLS", "When it fails", "Limits"}
	var places []int
	for _, found := range aSection.FindAllStringSubmatch(checkTop(t, kind), -1) {
		if place := slices.Index(usual, found[1]); place >= 0 {
			places = append(places, place)
		}
	}
	if !slices.IsSorted(places) {
		t.Errorf("the sections are not in the order %q", usual)
	}
}

// checkKeys compares the table of keys on a page with the program's defaults.
// The keys in elsewhere belong on another page. Where the default is empty, the
// page says in words what happens.
func checkKeys(t *testing.T, page, table string, defaults map[string]string, elsewhere []string) {
	t.Helper()
	maps.DeleteFunc(defaults, func(key, _ string) bool { return slices.Contains(elsewhere, key) })
	if *update {
		path := testkit.InRepository(t, "docs", page)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, path, withOwnKeys(string(text), table, defaults))
	}
	manual := map[string]bool{}
	for _, row := range testkit.ManualRows(t, page, table) {
		if row[2] == "" {
			t.Errorf("%s does not say what %s means", page, row[0])
		}
		for _, path := range testkit.CodeSpans(row[0]) {
			key := topKey(path)
			manual[key] = true
			if want := defaults[key]; want != "" && row[1] != "`"+want+"`" {
				t.Errorf("%s gives %s the default %s, it is `%s`", page, key, row[1], want)
			}
		}
	}
	testkit.SameWords(t, "in "+page+" the key", slices.Collect(maps.Keys(defaults)), slices.Collect(maps.Keys(manual)))
}

func topKey(path string) string {
	key, _, _ := strings.Cut(strings.ReplaceAll(path, "[]", ""), ".")
	return key
}

// withOwnKeys is withKeys for the page of a type, whose rows may have several keys, or words for
// an empty default. A new key gets a row at the end of the first table with that heading.
func withOwnKeys(page, heading string, defaults map[string]string) string {
	tableOfKeys := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(heading) + `\n.*\n(\|.*\n)*`)
	missing := maps.Clone(defaults)
	page = tableOfKeys.ReplaceAllStringFunc(page, func(table string) (updated string) {
		for row := range strings.Lines(table) {
			if strings.HasPrefix(row, heading) { // it may name a type, which is no key
				updated += row
				continue
			}
			cells := strings.SplitN(row, "|", 4)
			paths := testkit.CodeSpans(cells[1])
			for _, path := range paths {
				delete(missing, topKey(path))
				if value := defaults[topKey(path)]; value != "" {
					cells[2] = " `" + value + "` "
				}
			}
			exists := func(path string) bool { _, ok := defaults[topKey(path)]; return ok }
			if len(paths) == 0 || slices.ContainsFunc(paths, exists) {
				updated += strings.Join(cells, "|")
			}
		}
		return updated
	})
	added := ""
	for _, key := range slices.Sorted(maps.Keys(missing)) {
		added += rowOf(key, missing[key], " ")
	}
	end := tableOfKeys.FindStringIndex(page)[1]
	return page[:end] + added + page[end:]
}

func TestAnUpdateTakesTheKeysOfATypeFromTheCode(t *testing.T) {
	const head, other = "| key | default | meaning |\n|---|---|---|\n", "\n| `x` | y | another table |\n"
	got := withOwnKeys(head+"| `a` | `1` | first |\n| `gone` | | old |\n| `c.d` `c.e` | detected | third |\n"+other, usualTable, map[string]string{"a": "10", "b": "2", "c": ""})
	if want := head + "| `a` | `10` | first |\n| `c.d` `c.e` | detected | third |\n| `b` | `2` | |\n" + other; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func fieldsOf(options any) []strictyaml.Field {
	return strictyaml.Fields(reflect.ValueOf(options).Elem())
}

// defaultsOf returns the value of each key as the manual writes it, or "" if the
// key is not set. It leaves out pointers, which override the section cache.
func defaultsOf(t *testing.T, fields []strictyaml.Field) map[string]string {
	t.Helper()
	defaults := map[string]string{}
	for _, f := range fields {
		if f.Value.Kind() == reflect.Pointer {
			continue
		}
		value, err := (&Config{}).valueText(setting{path: f.Key, value: f.Value})
		if err != nil {
			t.Fatal(err)
		}
		if f.Quiet && f.Value.IsZero() {
			value = ""
		} else if f.Value.Kind() != reflect.String { // a text such as {name} keeps its braces
			value = strings.Trim(strings.ReplaceAll(value, `"`, ""), "[]{}")
		}
		defaults[f.Key] = value
	}
	return defaults
}
