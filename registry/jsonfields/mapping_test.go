package jsonfields_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

func TestAnInstanceIsReadAtItsPointers(t *testing.T) {
	f := jsonfields.Fields{ID: "/who", Address: "/net/0", Port: "/net/1", Health: "/up", Metadata: "/labels"}
	words := map[string]string{"true": "passing", "*": "critical"}
	if err := f.Validate(words); err != nil {
		t.Fatal(err)
	}
	in, err := jsonfields.New(f, words).Instance([]byte(`{"who": "a", "net": ["10.0.0.1", "80"], "up": true, "labels": {"rack": 7}}`))
	if err != nil {
		t.Fatal(err)
	}
	e := in.Main()
	if rack, _ := in.Metadata.Get("rack"); in.ID != "a" || e.Address != "10.0.0.1" || e.Port != 80 || in.Health != registry.HealthPassing || rack != "7" {
		t.Errorf("%+v", in)
	}
}

func TestABadFieldIsNamed(t *testing.T) {
	m := jsonfields.New(jsonfields.Fields{Address: "/a", Port: "/b/p"}, nil)
	_, err := m.Instance([]byte(`{"a": "10.0.0.1", "b": {"p": "http"}}`))
	if err == nil {
		t.Fatal("the port http is accepted")
	}
	if got, want := jsonfields.DataError("key x", err).String(), `key x.port (/b/p): "http": a whole number from 0 to 65535 expected`; got != want {
		t.Errorf("data error %q, want %q", got, want)
	}
}

func TestMistakesInFieldsAreReportedTogether(t *testing.T) {
	err := jsonfields.Fields{Address: "a", Port: "/~2"}.Validate(map[string]string{"UP": "good"})
	if err == nil {
		t.Fatal("the fields are accepted")
	}
	for _, want := range []string{"fields.address: ", "fields.port: ", "health_values: it needs fields.health", "health_values: UP: "} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not contain %q", err, want)
		}
	}
}

func FuzzInstance(f *testing.F) {
	f.Add([]byte(`{"id": "a", "address": "[::1]:80", "url": "http://a:1/", "weight": 0.001, "tags": ["x"], "metadata": {"a": null}}`))
	f.Add([]byte(`{"address": 1e99, "port": -1, "tls": "yes", "health": false}`))
	f.Add([]byte(`[]`))
	m := jsonfields.New(jsonfields.OwnNames(), nil)
	f.Fuzz(func(t *testing.T, data []byte) {
		if in, err := m.Instance(data); err == nil && (len(in.Endpoints) != 1 || !in.Metadata.Sorted()) {
			t.Errorf("%q becomes %+v", data, in)
		}
	})
}
