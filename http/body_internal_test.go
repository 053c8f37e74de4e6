package http

import (
	"encoding/json"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// FuzzSelectorBody checks that each accepted body is JSON and selects
// something, and that no selector covers more than the body says.
func FuzzSelectorBody(f *testing.F) {
	for _, seed := range []string{
		`{"all":true}`, `{"registry":"consul"}`, `{"services":[{"name":"a/b","registry":"file"}],"timeout":"2s"}`,
		`{"tags":["a"],"prefixes":["b"],"registry":"file"}`, `{"services":[{"name":"a","name":"b"}]}`, `{"all":tru}`, `[]`, `{"a":{"b":[`, "{\"tags\":[\"\\ud800\"]}",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var b selectorBody
		if decodeObject(body, "", b.fields()) != nil {
			return
		}
		if !json.Valid(body) {
			t.Errorf("accepted what is not JSON: %q", body)
		}
		list, err := b.selectors([]string{"consul", "file"}, nil, func(string) bool { return false })
		if err != nil {
			return
		}
		if len(list) == 0 || len(list) > maxSelectors {
			t.Errorf("%q: %d selectors", body, len(list))
		}
		for _, s := range list {
			if b.Registry != "" && s.Key.Registry != b.Registry {
				t.Errorf("%q: %+v lies outside of %s", body, s, b.Registry)
			}
			if s == (registry.Selector{}) || s.All && !b.All {
				t.Errorf("%q: %+v was not asked for", body, s)
			}
		}
	})
}
