package serverjson_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/registry/serverjson"
)

const weather = `{
  "server": {"$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
    "name": "io.github.example/weather", "title": "Weather", "description": "Forecasts", "version": "1.2.0",
    "repository": {"url": "https://github.com/example/weather", "source": "github"},
    "packages": [{"registryType": "oci", "identifier": "example/weather", "transport": {"type": "stdio"}},
                 {"registryType": "npm", "identifier": "weather", "transport": {"type": "stdio"}}],
    "remotes": [{"type": "streamable-http", "url": "https://weather.example/mcp"},
                {"type": "sse", "url": "https://{region}.weather.example/sse"}],
    "future": [1.50, {"kept": true}]},
  "_meta": {"io.modelcontextprotocol.registry/official": {"status": "deprecated", "statusMessage": "use the other",
    "statusChangedAt": "2026-03-01T00:00:00Z", "publishedAt": "2026-01-02T03:04:05.678901Z",
    "updatedAt": "2026-03-01T00:00:00.5Z", "isLatest": true}, "com.example/own": 1}}`

func TestParseReadsWhatListsNeed(t *testing.T) {
	got, err := serverjson.Parse([]byte(weather))
	want := serverjson.Element{
		Raw: []byte(weather), Name: "io.github.example/weather", Version: "1.2.0", Status: "deprecated", StatusMessage: "use the other",
		Title: "Weather", Description: "Forecasts", Repository: "https://github.com/example/weather",
		Packages: "npm,oci", Transports: "sse,stdio,streamable-http",
		Remotes:   []serverjson.Remote{{Type: "streamable-http", URL: "https://weather.example/mcp"}, {Type: "sse", URL: "https://{region}.weather.example/sse"}},
		Published: 1767323045678, StatusChanged: 1772323200000, Updated: 1772323200500, Latest: true,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Parse returns\n%+v, %v; want\n%+v", got, err, want)
	}
}

func TestParseLeavesOutFieldsThatAreNotAsExpected(t *testing.T) {
	for _, raw := range []string{
		`{"server": {"name": "a/b", "version": "1", "title": 7, "remotes": "none", "packages": [3, {"registryType": "npm"}]}}`,
		`{"_meta": {"io.modelcontextprotocol.registry/official": [], "x": 1}, "server": {"name": "a/b", "version": "1", "packages": [{"registryType": "npm", "transport": 1}]}}`,
		`{"server": {"name": "a/b", "version": "1", "status": "retired", "packages": [{"registryType": "npm"}]}, "_meta": {"io.modelcontextprotocol.registry/official": {"publishedAt": "yesterday"}}}`,
	} {
		e, err := serverjson.Parse([]byte(raw))
		if err != nil || e.Name != "a/b" || e.Version != "1" || e.Packages != "npm" || e.Status != "" || e.Published != 0 {
			t.Errorf("Parse(%s) = %+v, %v", raw, e, err)
		}
	}
}

func TestParseSaysWhatIsWrong(t *testing.T) {
	for raw, want := range map[string]string{
		`{"server": {"name": "a/b"`:                 "not an element of a list of MCP servers: unexpected end of JSON input",
		`null`:                                      "server.name: a text expected, as in io.github.example/weather",
		`{"server": {"name": "a/../b"}}`:            `server.name "a/../b": name has the segment ".."`,
		`{"server": {"name": "a/b", "version": 1}}`: "a/b: server.version: a text expected, as in 1.0.0",
	} {
		if _, err := serverjson.Parse([]byte(raw)); err == nil || err.Error() != want {
			t.Errorf("Parse(%s): %v, want %s", raw, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(weather))
	f.Add([]byte(`{"server": {"name": "a/b", "version": "1", "remotes": [{"type": "sse", "url": "http://[::1]:1/x"}]}}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		before := bytes.Clone(raw)
		e, err := serverjson.Parse(raw)
		if err != nil {
			return
		}
		rec := serverjson.Record(e.Name, []serverjson.Element{e, e})
		if !bytes.Equal(before, raw) || len(rec.Versions) != 2 || !bytes.Equal(rec.Versions[0].Document, raw) || !rec.Metadata.Sorted() {
			t.Fatalf("record %+v", rec)
		}
		if err := rec.Check(); err != nil || len(rec.DataErrors) > 0 {
			t.Fatalf("a record with data errors: %v, %v", err, rec.DataErrors)
		}
		rec.Seal(1)
	})
}
