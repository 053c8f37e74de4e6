package node

import (
	"encoding/json"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/node/config"
)

// notForLeaves has the keys and sections of a member's mirror whose values no leaf gets, each with the reason.
var notForLeaves = map[string]string{
	"address":         "a leaf has its own way to the origin",
	"balance":         "it belongs to address",
	"tls":             "it belongs to address",
	"headers":         "their values may be secrets, so a leaf learns only their names",
	"token":           "it is a secret, so a leaf learns only that the mirror is guarded",
	"token_file":      "it names a secret, so a leaf learns only that the mirror is guarded",
	"auth":            "it has secrets, so a leaf learns only that the mirror is guarded",
	"require_token":   "a leaf learns that the mirror is guarded",
	"listen":          "a leaf has its own port",
	"listen_tls":      "it belongs to the port",
	"listen_redirect": "it belongs to the port",
	"http2":           "it belongs to the port",
	"purge_from":      "it belongs to the port, and an address means another host in a leaf's network",
	"max_upload":      "it belongs to the port",
	"domains":         "a leaf orders its own certificates, and learns these as server_names",
	"error_page":      "it names a file on the member's machine",
	"profile":         "a leaf gets the keys that it stands for",
	"handlers":        "a leaf runs its own, and learns which ones the mirror needs",
}

// valuesByKey returns the values of the options that a pointer leads to. It looks into sections, and
// into the first member of a list of sections.
func valuesByKey(options any) map[string]reflect.Value {
	values := map[string]reflect.Value{}
	for _, f := range strictyaml.Fields(reflect.ValueOf(options).Elem()) {
		section := f.Value
		if section.Kind() == reflect.Slice && section.Len() > 0 {
			section = section.Index(0)
		}
		if section.Kind() != reflect.Struct || strictyaml.IsScalar(section.Type()) {
			values[f.Key] = f.Value
			continue
		}
		for key, v := range valuesByKey(section.Addr().Interface()) {
			values[f.Key+"."+key] = v
		}
	}
	return values
}

// learnedFrom returns the options of a leaf below a member with these options.
func learnedFrom(t *testing.T, member *mirror.Options) *mirror.Options {
	sent, err := json.Marshal(inheritedFrom(member))
	if err != nil {
		t.Fatal(err)
	}
	var in inheritedMirror
	if err := json.Unmarshal(sent, &in); err != nil {
		t.Fatal(err)
	}
	return in.applyTo((&config.LeafMirror{Name: in.Name}).Options())
}

func TestEveryKeyOfAMirrorReachesLeavesUnlessItIsListed(t *testing.T) {
	parse := func() (*config.Config, map[string]reflect.Value) {
		cfg, _, err := config.Source{File: "edgecache.yaml"}.Parse([]byte(
			`registries: [{name: m, type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:2", rules: [{path: /a}]}]`))
		if err != nil {
			t.Fatal(err)
		}
		return cfg, valuesByKey(cfg.Registries[0].Options)
	}
	unused := maps.Clone(notForLeaves)
	_, keys := parse()
	for key := range keys {
		cfg, values := parse()
		if key == "credentials" { // it has only three values, and a leaf passes what the members keep separate
			values[key].SetString(mirror.CredentialsPrivate)
		} else {
			testkit.Alter(values[key])
		}
		o := cfg.Registries[0].Mirror()
		member, leaf := valuesByKey(o)[key], valuesByKey(learnedFrom(t, o))[key]
		if key == "rules.content" { // WithDefaults has moved it
			member, leaf = reflect.ValueOf(o.Contents), reflect.ValueOf(learnedFrom(t, o).Contents)
		}
		reaches := leaf.IsValid() && reflect.DeepEqual(leaf.Interface(), member.Interface())
		section, _, _ := strings.Cut(key, ".")
		delete(unused, section)
		switch why := notForLeaves[section]; {
		case !reaches && why == "":
			t.Errorf("%s is %v on a member, and %v on its leaf; see \"A new key of a mirror\" in CONTRIBUTING.md", key, member, leaf)
		case reaches && why != "":
			t.Errorf("%s reaches leaves, although %s", key, why)
		}
	}
	for key := range unused {
		t.Errorf("a mirror has no key %s", key)
	}
}

func TestEveryKeyOfALeafsOwnMirrorReachesItsPort(t *testing.T) {
	for key := range valuesByKey(new(config.LeafMirror)) {
		if key == "name" || key == "handlers" { // the options of a mirror have no such keys
			continue
		}
		own := new(config.LeafMirror)
		given := valuesByKey(own)[key]
		testkit.Alter(given)
		if got := valuesByKey(new(inheritedMirror).applyTo(own.Options()))[key]; !got.IsValid() || !reflect.DeepEqual(got.Interface(), given.Interface()) {
			t.Errorf("%s is %v in the leaf's configuration, and %v at its port", key, given, got)
		}
	}
}
