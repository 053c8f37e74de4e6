package httpjson_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/httpjson"
)

func TestAValueIsAnyDocumentByteForByte(t *testing.T) {
	documents := map[string]string{
		"/jwks": `{"keys": []}`, "/subjects": `["a"]`, "/pkg": `{"name": "pkg", "versions": {"1.0.0": {}}}`, "/other": `{"name": "web"}`,
		"/fleet": `{"name": "fleet", "instances": [{"id": "a"}]}`, "/text": "plain\n", "/binary": "\x1f\x8b\x00\xff", "/marked": "\xef\xbb\xbf{}",
	}
	o := httpjson.Options{Address: registry.Strings{answering(t, documents)}, Path: "/{name}"}
	refusedAs(t, open(t, o), "jwks", "unknown field")
	o.Kind = registry.KindValue
	s := open(t, o)
	for path, want := range documents {
		if rec := found(t, s, path[1:]); string(rec.Document) != want || rec.MediaType == "" {
			t.Errorf("%s: %q of type %q, want %q", path, rec.Document, rec.MediaType, want)
		}
	}
}

func TestAValueThatDescribesAServiceKeepsItsInstances(t *testing.T) {
	const web = `{"name": "web", "instances": [{"id": "a", "address": "127.0.0.1", "port": 80}]}`
	address := registry.Strings{answering(t, map[string]string{"/web": web, "/later/web": "<html>"})}
	have := found(t, open(t, httpjson.Options{Address: address, Path: "/{name}", Kind: registry.KindValue}), "web")
	if len(have.Instances) != 1 || string(have.Document) != web {
		t.Errorf("%+v", have)
	}
	later := open(t, httpjson.Options{Address: address, Path: "/later/{name}", Kind: registry.KindValue})
	if rec, err := lookup(t, later, "web", have); err == nil {
		t.Errorf("%q replaces the service", rec.Document)
	}
}

func TestTheItemsOfAListAreValues(t *testing.T) {
	address := answering(t, map[string]string{"/all": `{"limits": {"rate": 1.0}, "colour": "red"}`})
	s := open(t, httpjson.Options{Address: registry.Strings{address}, List: "/all", Kind: registry.KindValue})
	for name, want := range map[string]string{"limits": `{"rate": 1.0}`, "colour": `"red"`} {
		if rec := found(t, s, name); string(rec.Document) != want {
			t.Errorf("%s: %q, want %q", name, rec.Document, want)
		}
	}
}
