package config

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/testkit"
)

// keysBelow returns the path of each key in fields, without the marks of lists.
// A section of TLS counts as one key, because all of them have the same table.
func keysBelow(prefix string, fields []strictyaml.Field) (keys []string) {
	for _, f := range fields {
		t := f.Value.Type()
		for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
			t = t.Elem()
		}
		if t.Kind() != reflect.Struct || strictyaml.ReadsText(t) || strings.HasSuffix(f.Key, "tls") {
			keys = append(keys, prefix+f.Key)
		} else {
			keys = append(keys, keysBelow(prefix+f.Key+".", strictyaml.Fields(reflect.New(t).Elem()))...)
		}
	}
	return keys
}

// keysInTable returns the keys in the first column of the tables with this heading.
func keysInTable(t *testing.T, page, heading, prefix string) (keys []string) {
	t.Helper()
	for _, row := range testkit.ManualRows(t, page, heading) {
		for _, key := range testkit.CodeSpans(row[0]) {
			keys = append(keys, prefix+strings.ReplaceAll(key, "[]", ""))
		}
	}
	return keys
}

// TestTheManualHasTheKeysWithinSections covers what checkKeys leaves out, such
// as rules[].ttl and auth.oauth2.scopes. A page may name such a key in its
// table, or by its last part in the text.
func TestTheManualHasTheKeysWithinSections(t *testing.T) {
	options := map[string]any{}
	for name, kind := range registryTypes() {
		if name != "merge" {
			options[name] = defaultRegistry(name, kind, "").Options
		}
	}
	for name, kind := range feedTypes() {
		options[name] = kind.options()
	}
	auth := map[string]bool{}
	for name, o := range options {
		page, table := "connect/"+name+".md", usualTable
		if _, isFeed := feedTypes()[name]; isFeed {
			page, table = "connect/feeds.md", tableOfFeed(name)
		}
		text, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		manual := keysInTable(t, page, table, "")
		program := keysBelow("", fieldsOf(o))
		for _, key := range program {
			last := key[strings.LastIndex(key, ".")+1:]
			switch {
			case strings.HasPrefix(key, "auth."):
				auth[key] = true
			case name == "etcd" && strings.HasPrefix(key, "fields."): // the page of httpjson has them
			case last != key && !slices.Contains(manual, key) && !strings.Contains(string(text), "`"+last+"`"):
				t.Errorf("%s lacks %s", page, key)
			}
		}
		for _, key := range manual {
			section := key[:max(0, strings.LastIndex(key, "."))]
			if section != "" && !slices.Contains(program, key) && !slices.Contains(program, section) {
				t.Errorf("%s has %s, which does not exist", page, key)
			}
		}
	}
	testkit.SameWords(t, "the key", slices.Collect(maps.Keys(auth)), slices.Concat([]string{"auth.to"},
		keysInTable(t, "connect/auth.md", "| key of `auth.oauth2` | default | meaning |", "auth.oauth2."),
		keysInTable(t, "connect/auth.md", "| key of `auth.sigv4` | default | meaning |", "auth.sigv4.")))
}

func TestTheManualHasTheKeysOfALeafsMirrors(t *testing.T) {
	keys := slices.DeleteFunc(keysBelow("", fieldsOf(&LeafMirror{})), func(key string) bool { return strings.HasPrefix(key, "handlers.") })
	keys = append(keys, "handlers") // its keys are those of a member's
	testkit.SameWords(t, "the key of mirrors", keys,
		keysInTable(t, "connect/http.md", "| key of `mirrors` | meaning |", ""))
}
