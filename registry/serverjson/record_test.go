package serverjson_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

func element(t *testing.T, raw string) serverjson.Element {
	t.Helper()
	e, err := serverjson.Parse([]byte(raw))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func TestRecordDescribesTheLatestVersion(t *testing.T) {
	old := element(t, `{"server": {"name": "io.github.example/weather", "version": "1.1.0"}, "_meta": {"io.modelcontextprotocol.registry/official": {"publishedAt": "2025-01-01T00:00:00Z", "statusChangedAt": "2025-01-01T00:00:00Z"}}}`)
	latest := element(t, weather)
	got := serverjson.Record(latest.Name, []serverjson.Element{old, latest})
	want := &registry.Record{
		Key: registry.Key{Name: "io.github.example/weather"}, Wishes: registry.NoWishes, Document: []byte(weather), MediaType: "application/json",
		Metadata: registry.Metadata{{Key: "description", Value: "Forecasts"}, {Key: "packages", Value: "npm,oci"}, {Key: "repository", Value: "https://github.com/example/weather"},
			{Key: "status", Value: "deprecated"}, {Key: "title", Value: "Weather"}, {Key: "transports", Value: "sse,stdio,streamable-http"}},
		Instances: []registry.Instance{{ID: "streamable-http-0", Weight: 100, Version: "1.2.0",
			Endpoints: []registry.Endpoint{{Protocol: "streamable-http", Address: "weather.example", Port: 443, TLS: true, URL: "https://weather.example/mcp"}}}},
		Versions: []registry.Version{
			{Version: "1.2.0", Status: "deprecated", Labels: []string{"latest"}, Document: []byte(weather), MediaType: "application/json", Updated: 1772323200500,
				Metadata: registry.Metadata{{Key: "published", Value: "2026-01-02T03:04:05.678Z"}, {Key: "status_changed", Value: "2026-03-01T00:00:00Z"}, {Key: "status_message", Value: "use the other"}}},
			{Version: "1.1.0", Document: old.Raw, MediaType: "application/json", Metadata: registry.Metadata{{Key: "published", Value: "2025-01-01T00:00:00Z"}}},
		},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the record is\n%+v, want\n%+v", got, want)
	}
}

func TestExactlyOneVersionIsTheLatest(t *testing.T) {
	for _, row := range []struct {
		versions, want string // each version with its status or mark, in the order of publication
	}{
		{"1.0.0", "1.0.0"},
		{"1.0.0 1.2.0 1.10.0", "1.10.0"},
		{"1.0.0* 2.0.0* 1.0.1", "2.0.0"},         // the registry never says that 1.0.0 is the latest no longer
		{"1.0.0 2.0.0 1.0.1*", "1.0.1"},          // the registry's own choice counts
		{"1.0.0 2.0.0*- 1.0.1", "1.0.1"},         // the latest was deleted
		{"1.0.0- 2.0.0*-", ""},                   // nothing is left
		{"1.0.0-rc.1 1.0.0 1.0.0-rc.2", "1.0.0"}, // a release is above its candidates
		{"2024-01-02 2023-05-06", "2023-05-06"},  // versions that are not semantic are in the order of publication
		{"0.0.1 2024-01-02 v9 9.9", "0.0.1"},     // and below all semantic ones
		{"v1.0.0 1.0.1+build v1.0.1-a.b", "1.0.1+build"},
	} {
		var elements []serverjson.Element
		for i, v := range fields(row.versions) {
			elements = append(elements, serverjson.Element{Name: "a/b", Version: v.text, Latest: v.latest, Status: v.status, Published: int64(i + 1), Raw: []byte("{}")})
		}
		for range len(elements) {
			elements = append(elements[1:], elements[0]) // the order of the list does not matter
			rec := serverjson.Record("a/b", elements)
			latest := 0
			for _, v := range rec.Versions {
				if slices.Contains(v.Labels, registry.LabelLatest) {
					latest++
				}
			}
			if got := rec.Latest(); got != row.want || (latest != 1) == (row.want != "") || (rec.Document == nil) != (row.want == "") {
				t.Errorf("%s: the latest is %q of %d, want %q", row.versions, got, latest, row.want)
			}
			if !slices.IsSortedFunc(rec.Versions, func(a, b registry.Version) int {
				return -slices.Compare([]string{published(a)}, []string{published(b)})
			}) {
				t.Errorf("%s: the versions are not in the order of their publication, the newest first", row.versions)
			}
		}
	}
}

func published(v registry.Version) string {
	at, _ := v.Metadata.Get("published")
	return at
}

type mark struct {
	text, status string
	latest       bool
}

// fields splits versions at spaces. A star marks the one that the registry
// calls the latest, a final minus one that is deleted.
func fields(versions string) (list []mark) {
	for text := range strings.FieldsSeq(versions) {
		m := mark{status: serverjson.StatusActive}
		if kept, deleted := strings.CutSuffix(text, "-"); deleted {
			text, m.status = kept, serverjson.StatusDeleted
		}
		m.text, m.latest = strings.CutSuffix(text, "*")
		list = append(list, m)
	}
	return list
}

func TestRemotesThatNobodyCanReachGiveNoInstance(t *testing.T) {
	e := serverjson.Element{Name: "a/b", Version: "1", Raw: []byte("{}"), Remotes: []serverjson.Remote{
		{"sse", "{baseUrl}/sse"}, {"sse", "https://x.example/{id}"}, {"", "https://x.example"}, {"sse", "x.example:80"},
		{"sse", "https://x.example/a b"}, {"streamable_http", "https://x.example"}, {"sse", "http://[::1]:99/y"}, {"sse", ""},
	}}
	rec := serverjson.Record("a/b", []serverjson.Element{e})
	if len(rec.Instances) != 1 || rec.Instances[0].ID != "sse-6" || rec.Instances[0].Main().Port != 99 || len(rec.DataErrors) > 0 {
		t.Errorf("instances %+v, data errors %v; want the one at position 6, and no data error", rec.Instances, rec.DataErrors)
	}
	e.Remotes = e.Remotes[:6]
	if rec = serverjson.Record("a/b", []serverjson.Element{e}); len(rec.Instances) != 0 || rec.Check() != nil {
		t.Errorf("instances %+v, %v; a server that runs nowhere is still a server", rec.Instances, rec.Check())
	}
}

func TestADeletedServerSaysSo(t *testing.T) {
	rec := serverjson.Record("a/b", []serverjson.Element{{Name: "a/b", Version: "1", Status: "deleted", Raw: []byte("{}"), Remotes: []serverjson.Remote{{"sse", "https://x.example"}}}})
	if status, _ := rec.Metadata.Get("status"); status != "deleted" || rec.Document != nil || len(rec.Instances) != 0 || len(rec.Versions) != 1 {
		t.Errorf("the record is %+v", rec)
	}
}
