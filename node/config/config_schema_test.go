package config

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/google/jsonschema-go/jsonschema"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

const schemaFile = "../../edgecache.schema.json"

type object = map[string]any

// meanings has the texts of the manual's tables of keys, by key.
type meanings map[string]string

var (
	keyRow       = regexp.MustCompile("(?m)^\\| ((?:`[a-z0-9_.\\[\\]]+`,? ?)+) \\|[^|\n]*\\| (.*) \\|$")
	markdownLink = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
)

// manualText returns a page of the manual. After a # the name may have the start of a heading,
// in any case, and the text then begins there.
func manualText(t *testing.T, name string) string {
	t.Helper()
	page, heading, _ := strings.Cut(name, "#")
	text, err := os.ReadFile(testkit.InRepository(t, "docs", page+".md"))
	if err != nil {
		t.Fatal(err)
	}
	start := regexp.MustCompile(`(?im)^#+ ` + regexp.QuoteMeta(heading)).FindIndex(text)
	if start == nil {
		t.Fatalf("docs/%s.md has no heading %q", page, heading)
	}
	return string(text[start[0]:])
}

// meaningsOn reads pages of the manual. The first that has a key counts.
func meaningsOn(t *testing.T, pages ...string) meanings {
	all := meanings{}
	for _, page := range slices.Backward(pages) {
		for _, row := range slices.Backward(keyRow.FindAllStringSubmatch(manualText(t, page), -1)) {
			for key := range strings.FieldsFuncSeq(row[1], func(r rune) bool { return strings.ContainsRune("`, ", r) }) {
				all[strings.ReplaceAll(key, "[]", "")] = markdownLink.ReplaceAllString(row[2], "$1")
			}
		}
	}
	return all
}

// of also looks for the ends of a key, since the manual has http.tokens[].name as tokens[].name.
func (m meanings) of(key string) string {
	if _, rest, _ := strings.Cut(key, "."); m[key] == "" && strings.Contains(rest, ".") {
		return m.of(rest)
	}
	return m[key]
}

func (m meanings) section(path string, fields []strictyaml.Field) object {
	properties := object{}
	for _, f := range fields {
		key := strings.TrimPrefix(path+"."+f.Key, ".")
		s := m.value(key, f.Value)
		if text := m.of(key); text != "" {
			s["description"] = text
		}
		if strictyaml.IsScalar(f.Value.Type()) && !f.Value.IsZero() {
			s["default"] = plain(f.Value)
		}
		properties[f.Key] = s
	}
	return object{"type": []string{"object", "null"}, "properties": properties, "additionalProperties": false}
}

func (m meanings) value(key string, v reflect.Value) object {
	t := v.Type()
	element := func() object { return m.value(key, reflect.New(t.Elem()).Elem()) }
	if d, ok := v.Addr().Interface().(strictyaml.Defaulter); ok {
		d.SetDefaults()
	}
	switch {
	case t.Kind() == reflect.Pointer:
		return element()
	case t == reflect.TypeFor[time.Duration]():
		return object{"type": []string{"string", "integer"}, "pattern": `^(0|-?([0-9.]+(ns|us|µs|ms|s|m|h|d|w|y))+)$`}
	case t == reflect.TypeFor[registry.Strings]():
		return object{"type": []string{"string", "array"}, "items": element()}
	case t == reflect.TypeFor[a2a.Agent]():
		s := m.section(key, strictyaml.Fields(v))
		s["type"] = []string{"string", "object"}
		return s
	case t.Kind() == reflect.String || strictyaml.ReadsText(t): // the node takes any scalar as its text
		return object{"type": []string{"string", "number", "boolean"}}
	case t.Kind() == reflect.Bool:
		return object{"type": "boolean"}
	case strictyaml.IsScalar(t):
		return object{"type": "number"}
	case t.Kind() == reflect.Struct:
		return m.section(key, strictyaml.Fields(v))
	case t.Kind() == reflect.Slice:
		return object{"type": []string{"array", "null"}, "items": element()}
	case t.Kind() == reflect.Map:
		return object{"type": []string{"object", "null"}, "additionalProperties": element()}
	}
	return object{}
}

// entries returns the schema of a list in which the type of an entry decides its keys.
func entries(types []string, of func(name string) object) object {
	var cases []object
	for _, name := range types {
		cases = append(cases, object{"if": object{"required": []string{"type"}, "properties": object{"type": object{"const": name}}}, "then": of(name)})
	}
	return object{"type": []string{"array", "null"}, "items": object{
		"type": "object", "required": []string{"name", "type"}, "properties": object{"name": object{}, "type": object{"enum": types}}, "allOf": cases}}
}

func schema(t *testing.T) object {
	root := meaningsOn(t, "reference/configuration").section("", strictyaml.Fields(reflect.ValueOf(Defaults()).Elem()))
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", "The configuration of an edgecache node"
	sections := root["properties"].(object)
	sections["registries"] = entries(slices.Sorted(maps.Keys(registryTypes())), func(name string) object {
		pages := []string{"connect/" + name, "connect/registries", "connect/auth"}
		if name == "merge" {
			pages = pages[1:]
		}
		m, r := meaningsOn(t, pages...), defaultRegistry(name, registryTypes()[name], "")
		general := meaningsOn(t, "reference/configuration")
		for key, text := range general {
			if own, ok := strings.CutPrefix(key, "cache."); ok && m[own] == "" {
				m[own] = text
			}
		}
		return m.section("", r.usedFields())
	})
	sections["feeds"] = entries(FeedTypes(), func(name string) object {
		f := defaultFeed(name)
		f.Options = feedTypes()[name].options()
		return meaningsOn(t, "connect/feeds#"+name, "connect/feeds", "connect/registries").section("", f.fields())
	})
	sections["filters"] = meaningsOn(t, "extend/plugins").value("", reflect.ValueOf(&Defaults().Filters).Elem())
	return root
}

// With -update, the test writes the schema from the code and the manual's tables of keys.
func TestTheSchemaIsThatOfTheCode(t *testing.T) {
	text, err := json.Marshal(schema(t))
	if err != nil {
		t.Fatal(err)
	}
	if text = append(text, '\n'); *update {
		golden(t, schemaFile, string(text))
	}
	if have, err := os.ReadFile(schemaFile); err != nil || string(have) != string(text) {
		t.Errorf("%s is outdated (%v); run go test ./node/config -run Schema -update", filepath.Base(schemaFile), err)
	}
}

func TestTheSchemaTakesWhatTheManualShowsAndNoMistake(t *testing.T) {
	var s jsonschema.Schema
	if text, err := json.Marshal(schema(t)); err != nil || json.Unmarshal(text, &s) != nil {
		t.Fatal(err)
	}
	resolved, err := s.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	validate := func(text string) error {
		var value any
		if asJSON, err := yaml.YAMLToJSON([]byte(text)); err != nil || json.Unmarshal(asJSON, &value) != nil {
			t.Fatalf("%v: %s", err, text)
		}
		return resolved.Validate(value)
	}
	pages, _ := filepath.Glob("../../docs/*/*.md")
	taken := 0
	for _, path := range append(pages, "../../edgecache.sample.yaml") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		blocks := []string{string(text)}
		if strings.HasSuffix(path, ".md") {
			blocks = strings.Split(string(text), "\n```yaml\n")[1:]
		}
		for _, block := range blocks {
			block, _, _ = strings.Cut(block, "\n```")
			if _, err := Decode("", []byte(block)); err != nil {
				continue // it is no configuration
			}
			if taken++; validate(block) != nil {
				t.Errorf("%s: %v\n%s", path, validate(block), block)
			}
		}
	}
	if taken < 20 {
		t.Errorf("only %d configurations were found", taken)
	}
	for _, wrong := range []string{"cache: {tll: 1s}", "cache: {ttl: soon}", "registries: [{name: a, type: consul, path: a}]", "feeds: [{name: a, type: mqtt}]"} {
		if validate(wrong) == nil {
			t.Errorf("the schema takes %s", wrong)
		}
	}
}
