package consulkv_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
)

func TestEachPrefixThatIsAllowedHasAName(t *testing.T) {
	for prefix, allowed := range map[string]bool{
		"": true, "config/": true, "config": true, "a b/ü": true, "a...": true,
		"/config": false, "a//": false, "a/../": false, "config/*": false, "a\n": false, strings.Repeat("x", 510): false,
	} {
		if err := consulkv.CheckPrefix(prefix); (err == nil) != allowed {
			t.Errorf("%q: %v", prefix, err)
		}
		if name := consulkv.Name(prefix); allowed && (registry.CheckName(name) != nil || consulkv.Prefix(name) != prefix) {
			t.Errorf("%q has the name %q", prefix, name)
		}
	}
}

const document = `[{"Key":"a/b/d","ModifyIndex":1},{"Key":"a/","ModifyIndex":2},{"Key":"a/b/c","ModifyIndex":3,"Value":"AP8="},{"Key":"ab","ModifyIndex":4}]`

func TestASnapshotFindsKeys(t *testing.T) {
	s, err := consulkv.Parse([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Below("a/").Keys("a/", "/"); !slices.Equal(got, []string{"a/", "a/b/"}) {
		t.Errorf("the keys below a/: %q", got)
	}
	if len(s.Only("a/b")) > 0 || len(s.Below("b")) > 0 {
		t.Error("a key that does not exist was found")
	}
	if value, err := s.Only("a/b/c")[0].Value(); string(value) != "\x00\xff" || err != nil {
		t.Errorf("the value: %q, %v", value, err)
	}
}

func TestWhatIsNoListOfKeysIsRefused(t *testing.T) {
	for _, text := range []string{"", "null", "{}", "[{}]", `["a"]`, document[:len(document)-1]} {
		if _, err := consulkv.Parse([]byte(text)); err == nil {
			t.Errorf("%q was read", text)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(document))
	f.Fuzz(func(t *testing.T, text []byte) {
		s, _ := consulkv.Parse(text)
		for _, e := range s {
			if len(s.Only(e.Key)) != 1 || !json.Valid(e.JSON) {
				t.Errorf("key %q: %q", e.Key, e.JSON)
			}
		}
	})
}
