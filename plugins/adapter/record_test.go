package adapter_test

import (
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestARecordedFixtureIsPassed(t *testing.T) {
	s := newEchoServer(t)
	defer s.stop()
	s.put("web", registry.Instance{ID: "a", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
	s.put("db", registry.Instance{ID: "b", Endpoints: []registry.Endpoint{{Address: "10.0.0.2", Port: 80}}})
	m, err := guest.Load("../testdata/adapter/echo.wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	cases := []adapter.Case{{Name: "web", Lookup: "web"}, {Name: "absent", Lookup: "absent"}, {Name: "trap", Lookup: "x-trap"}, {Name: "all", List: &[]string{}}, {Name: "poll", Poll: new(string)}}
	f, err := adapter.Record(t.Context(), m, echoOptions(s.url()), cases, lineLog(&strings.Builder{}))
	if err != nil || len(f.Exchanges) != 4 {
		t.Fatal(f, err)
	}
	s.stop() // from here on, recorded answers are enough
	path := t.TempDir() + "/f.yaml"
	if err := f.Write(path); err != nil {
		t.Fatal(err)
	}
	again, err := adapter.ReadFixture(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range again.Run(m, lineLog(&strings.Builder{})) {
		t.Error(err)
	}
	again.Cases[0].Version = "another"
	if errs := again.Run(m, lineLog(&strings.Builder{})); len(errs) != 1 {
		t.Errorf("%v, want one", errs)
	}
}

// A recording contains exactly those headers of the answers that the module has
// read.
func TestARecordingHasTheHeadersThatWereRead(t *testing.T) {
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Other", "other")
		if r.URL.RawQuery == "" {
			w.Header().Set("X-Next", "two")
		}
		_, _ = io.WriteString(w, "page"+r.URL.RawQuery+"\n")
	})
	m, err := guest.Load("../testdata/adapter/echo.wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := adapter.Record(t.Context(), m, echoOptions(server), []adapter.Case{{Name: "all", List: &[]string{}}}, lineLog(&strings.Builder{}))
	if err != nil || len(f.Exchanges) != 2 || len(*f.Cases[0].List) != 2 {
		t.Fatalf("%+v, %v; two pages expected", f, err)
	}
	for i, want := range []map[string]string{{"X-Next": "two"}, {}} {
		if got := f.Exchanges[i].AnswerHeaders; !maps.Equal(got, want) {
			t.Errorf("answer %d has the headers %q, want %q", i, got, want)
		}
	}
	for _, err := range f.Run(m, lineLog(&strings.Builder{})) {
		t.Error(err)
	}
}
