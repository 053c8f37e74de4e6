package adapter_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// If an answer of the registry cannot be used, no part of it is. The error must
// name the place, and the instance must go on working.
func TestAnswersThatCannotBeUsed(t *testing.T) {
	instances := func(n int) string {
		list := make([]string, n)
		for i := range list {
			list[i] = fmt.Sprintf(`{"id":"%d","address":"a"}`, i)
		}
		return `{"instances":[` + strings.Join(list, ",") + `]}`
	}
	answer := ""
	o := echoOptions(serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) }))
	o.Pool = 1
	a := openEcho(t, o, plugins.HostOptions{})
	for _, row := range [...]struct{ answer, want string }{
		{"", "empty; the JSON form of a record expected"},
		{`{"instances":[`, "JSON: line 1, column 14: unexpected end of JSON input"},
		{"<p>sign in</p>", "JSON: line 1, column 1: invalid character '<'"},
		{"null", "object expected"},
		{"[]", "object expected"},
		{`{"instances":{}}`, "instances: "},
		{strings.Repeat("[", 1<<20), "JSON: "},
		{`{"name":"web","instances":[{"id":"a","address":"x","port":"http"}]}`, `instances[0].port: `},
		{`{"instances":[{"id":"a","address":"x","port":65536}]}`, `instances[0].port: `},
		{`{"instances":[{"id":"a","address":"x","pory":1}]}`, "instances[0].pory: "},
		{`{"name":"db","instances":[]}`, `name: "db", and "web" was asked`},
		{`{"name":"","instances":[]}`, "name: name is empty"},
		{`{"name":[],"instances":[]}`, "name: "},
		{"{\"instances\":[{\"id\":\"\xff\",\"address\":\"x\"}]}", "not UTF-8"},
		{instances(registry.MaxInstances + 1), "more than 10000 instances"},
		{strings.Repeat(" ", 4<<20+1), "output 0 has 4194305 bytes, at most 4194304 expected"},
	} {
		answer = row.answer
		fails(t, a, "web", "output", row.want)
	}
	if n := pairOf(t, a, "x-held", "calls"); n != "1" {
		t.Errorf("calls %s", n)
	}
	for _, good := range [...]string{`{}`, ` {"instances":[]}`, `{"name":"web"}`, instances(registry.MaxInstances), "{}" + strings.Repeat(" ", 4<<20-2)} {
		answer = good
		if rec, err := a.Lookup(t.Context(), "web", nil); err != nil || rec.Key.Name != "web" {
			t.Errorf("%.100s: %v, %v", good, rec, err)
		}
	}
}

// If the registry gives a version, the next request must contain it. A record
// without a version is recognised by its content.
func TestVersionsOfRecords(t *testing.T) {
	tag, asked, more := `"1"`, "", ""
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if asked = r.Header.Get("If-None-Match"); asked != "" && asked == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		if tag != "" {
			w.Header().Set("ETag", tag)
		}
		_, _ = io.WriteString(w, `{"instances":[{"address":"10.0.0.1"}`+more+`]}`)
	})), plugins.HostOptions{})
	rec, err := a.Lookup(t.Context(), "web", nil)
	if err != nil || asked != "" || rec.Revision.Token != tag {
		t.Fatalf("%+v, %v; asked with %q", rec, err, asked)
	}
	if _, err := a.Lookup(t.Context(), "web", rec); !errors.Is(err, registry.ErrNotModified) || asked != tag {
		t.Errorf("%v; asked with %q", err, asked)
	}
	tag, more = `"2"`, `,{"address":"10.0.0.2,10.0.0.3"}`
	rec = nil
	for range 2 { // the failure must be reported each time
		if rec, err = a.Lookup(t.Context(), "web", rec); err != nil {
			t.Fatal(err)
		}
		if err := rec.Check(); err != nil || len(rec.DataErrors) != 1 || asked != "" {
			t.Errorf("%+v, %v; asked with %q", rec, err, asked)
		}
	}
	tag, more = "", ""
	rec, err = a.Lookup(t.Context(), "web", rec)
	if err != nil || !strings.HasPrefix(rec.Revision.Token, "sha256:") {
		t.Fatalf("%+v, %v", rec, err)
	}
	if _, err := a.Lookup(t.Context(), "web", rec); !errors.Is(err, registry.ErrNotModified) || asked != "" {
		t.Errorf("%v; asked with %q", err, asked)
	}
}

func TestListsThatCannotBeUsed(t *testing.T) {
	answer, next := "", ""
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if next != "" {
			w.Header().Set("X-Next", next)
		}
		_, _ = io.WriteString(w, answer)
	})), plugins.HostOptions{})
	for _, row := range [...]struct{ answer, next, want string }{
		{"\n\n", "", `name 0, "": name is empty`},
		{"a\tb\n", "", `name 0, "a\tb": `},
		{"\xff\n", "", `name 0, "\xff": name is not valid UTF-8`},
		{strings.Repeat("a", 513), "", `name 0, "` + strings.Repeat("a", 100) + `": name has 513 bytes, the most is 512`},
		{"web\n", "again", `page "again": its cursor leads to itself`},
	} {
		answer, next = row.answer, row.next
		if names, err := a.List(t.Context()); err == nil || len(names) > 0 || !strings.Contains(err.Error(), "registry echo: plugin echo, ec_list: "+row.want) {
			t.Errorf("%.50q: %q, %v\nwant %s", row.answer, names, err, row.want)
		}
	}
	if s := a.Status(); s.Failures["output"] != 5 {
		t.Errorf("status %+v", s)
	}
}

func TestAPluginWhoseConfigurationHasNoListDoesNotFail(t *testing.T) {
	a := openEcho(t, builtin("json-over-http", map[string]any{"url": httpServer, "lookup": "{url}/{name}"}), plugins.HostOptions{})
	if _, err := a.List(t.Context()); !errors.Is(err, errors.ErrUnsupported) || len(a.Status().Failures) > 0 {
		t.Errorf("%v; status %+v", err, a.Status())
	}
}

func TestDocumentsAreKeptIfTheyAreWanted(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"name":"web","document":{"a":1},"versions":[{"version":"1","document":{"b":2}}]}`)
	}))
	defer server.Close()
	for _, wanted := range []bool{true, false} {
		o := echoOptions(server.URL)
		o.Documents = wanted
		rec, err := openEcho(t, o, plugins.HostOptions{}).Lookup(t.Context(), "web", nil)
		if err != nil || (len(rec.Document) > 0) != wanted || (len(rec.Versions[0].Document) > 0) != wanted {
			t.Errorf("wanted %t: %+v, %v", wanted, rec, err)
		}
	}
}

func TestWhatTheHostKnowsIsToldWithTheGuestsWords(t *testing.T) {
	s := newEchoServer(t)
	s.stop()
	a := openEcho(t, echoOptions(s.url()), plugins.HostOptions{})
	_, err := a.Lookup(t.Context(), "web", nil)
	if err == nil || !strings.Contains(err.Error(), "UNAVAILABLE: ") || !strings.Contains(err.Error(), "refused") {
		t.Error(err)
	}
}
