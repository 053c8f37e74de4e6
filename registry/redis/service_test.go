package redis_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

// summary returns the instances of a record as id=address:port, and its data errors.
func summary(rec *registry.Record) string {
	var words []string
	for _, in := range rec.Instances {
		e := in.Main()
		words = append(words, fmt.Sprintf("%s=%s:%d", in.ID, e.Address, e.Port))
	}
	for _, f := range rec.DataErrors {
		words = append(words, "["+f.String()+"]")
	}
	return strings.Join(words, " ")
}

func TestAValueHasTheInstancesOfAService(t *testing.T) {
	s := start(t)
	src := s.open(func(o *redis.Options) { o.Kind = registry.KindService })
	for _, c := range []struct {
		name    string
		command []string
		want    string
	}{
		{"a hash of addresses", []string{"HSET k b", "10.0.0.2:80", "a", "http://10.0.0.1/"}, "a=10.0.0.1:80 b=10.0.0.2:80"},
		{"a hash of objects", []string{"HSET k a", `{"id": "other", "address": "10.0.0.1", "port": 80, "zone": "b"}`}, "a=10.0.0.1:80"},
		{"a set", []string{"SADD k 10.0.0.2:80 [::1]:81"}, "10.0.0.2:80=10.0.0.2:80 [::1]:81=::1:81"},
		{"a list", []string{"RPUSH k 10.0.0.2:80 10.0.0.1:80"}, "10.0.0.2:80=10.0.0.2:80 10.0.0.1:80=10.0.0.1:80"},
		{"one address", []string{"SET k 10.0.0.1:80"}, "10.0.0.1:80=10.0.0.1:80"},
		{"a JSON list", []string{"SET k", `["10.0.0.1:80", {"address": "10.0.0.2", "port": 80}]`}, "10.0.0.1:80=10.0.0.1:80 10.0.0.2:80=10.0.0.2:80"},
		{"a record", []string{"SET k", `{"name": "other", "instances": [{"id": "a", "address": "10.0.0.1", "port": 80}]}`}, "a=10.0.0.1:80"},
		{"no instances", []string{"SET k []"}, ""},
		{"one of two", []string{"HSET k a", "10.0.0.1:80", "b", "10.0.0.2:eighty"}, `a=10.0.0.1:80 [field "b": "10.0.0.2:eighty": a port from 0 to 65535 expected]`},
		{"an unknown field", []string{"RPUSH k 10.0.0.1:80", `{"addres": "x"}`}, `10.0.0.1:80=10.0.0.1:80 [[1]: addres: unknown field, did you mean address?]`},
		{"more than an object", []string{"RPUSH k 10.0.0.1:80", `{"address":"a"}],"tags":["x"`}, "10.0.0.1:80=10.0.0.1:80 [[1]: it begins like JSON, and is none]"},
		{"bytes", []string{"RPUSH k 10.0.0.1:80", "\xff:80"}, "10.0.0.1:80=10.0.0.1:80 [[1]: it is not UTF-8]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s.do("DEL k")
			s.do(c.command[0], c.command[1:]...)
			rec, err := lookup(t, src, "k", nil)
			if err != nil {
				t.Fatal(err)
			}
			if got := summary(rec); got != c.want || rec.Key.Name != "k" {
				t.Errorf("got %s: %s\nwant %s", rec.Key.Name, got, c.want)
			}
		})
	}
}

// A service keeps its own JSON if the operator wants documents.
func TestAServiceHasADocumentIfItIsJSON(t *testing.T) {
	s := start(t)
	s.do("HSET hash a 10.0.0.1:80")
	s.do("SET text 10.0.0.1:80")
	for _, c := range []struct {
		name, want string
		keep       bool
	}{{"hash", `{"a":"10.0.0.1:80"}`, true}, {"hash", "", false}, {"text", "", true}} {
		src := s.open(func(o *redis.Options) { o.Kind, o.Documents = registry.KindService, c.keep })
		if rec, err := lookup(t, src, c.name, nil); err != nil || string(rec.Document) != c.want || len(rec.Instances) != 1 {
			t.Errorf("%s, documents: %v: got %+v, %v", c.name, c.keep, rec, err)
		}
	}
}

// Whatever a value is, it makes a record that can be served, or an error.
func FuzzInstances(f *testing.F) {
	for _, text := range []string{"10.0.0.1:80", "http://a/b", `{"address": "a", "port": 1}`, `["a:1", {"url": "http://a"}]`, `{"instances": [{"address": "a"}]}`, "[", "[null]", "\xff"} {
		f.Add(text, true)
		f.Add(text, false)
	}
	f.Fuzz(func(t *testing.T, text string, hash bool) {
		rec, err := redis.Instances(text, hash)
		if err != nil || rec.Check() != nil {
			return
		}
		if rec.Key.Name != "name" {
			t.Errorf("the record has the name %q", rec.Key.Name)
		}
		for _, in := range rec.Instances {
			if len(in.Endpoints) == 0 || hash && in.ID != "id" {
				t.Errorf("instance %+v", in)
			}
		}
	})
}

func TestAWrongTimeDoesNotCostAnInstanceOfAHash(t *testing.T) {
	rec, err := redis.Instances(`{"address": "10.0.0.1", "registered": "today"}`, true)
	if err != nil || len(rec.Instances) != 1 || len(rec.DataErrors) != 1 || !strings.Contains(rec.DataErrors[0].String(), `registered: "today"`) {
		t.Errorf("%+v, %v", rec, err)
	}
}

func TestAllInstancesAboveTheLimitAreOneDataError(t *testing.T) {
	rec, err := redis.Instances("["+strings.Repeat(`"h",`, registry.MaxInstances+2)+`"h"]`, false)
	if err != nil || len(rec.Instances) != registry.MaxInstances || len(rec.DataErrors) != 1 || !strings.Contains(rec.DataErrors[0].String(), "the last 3") {
		t.Errorf("%.200v", err)
	}
}
