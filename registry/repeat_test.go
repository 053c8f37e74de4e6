package registry_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func united(t *testing.T, rows string) (*registry.Record, error) {
	t.Helper()
	list, err := registry.ParseRecords([]byte(rows))
	if err != nil {
		t.Fatal(err)
	}
	return registry.Unite(list)
}

func TestRowsOfOneNameAreOneRecord(t *testing.T) {
	rec, err := united(t, `[
		{"name":"web","tags":["a"],"metadata":{"team":"shop"},"ttl_ms":1000,"instances":[{"address":"h"},{"address":"h","zone":"1"},{"id":"x","address":"i"}]},
		{"name":"web","tags":["b","a"],"metadata":{"team":"other","tier":"1"},"ttl_ms":2000,"no_store":true,"document":1,
			"instances":[{"address":"h","zone":"1"},{"address":"h","zone":"2"},{"id":"x","address":"j"},{"id":"y","address":"i"}]}]`)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, in := range rec.Instances {
		got = append(got, in.Main().Address+in.Zone)
	}
	const want = `[h h1 i h2 i] [a b] [{team shop} {tier 1}] 1s true 1 [instance "x": its id is taken by an earlier one]`
	if got := fmt.Sprintln(got, rec.Tags, rec.Metadata, rec.Wishes.TTL, rec.Wishes.NoStore, string(rec.Document), rec.DataErrors); got != want+"\n" {
		t.Errorf("got  %swant %s", got, want)
	}
}

func TestRowsMustNotDisagreeOnDocumentsOrVersions(t *testing.T) {
	for field, values := range map[string][2]string{"document": {"1", "2"}, "versions": {`[{"version":"1"}]`, `[{"version":"2"}]`}} {
		const rows = `[{"name":"a",%q:%s},{"name":"a",%[1]q:%[3]s}]`
		if _, err := united(t, fmt.Sprintf(rows, field, values[0], values[0])); err != nil {
			t.Errorf("the same %s: %v", field, err)
		}
		if _, err := united(t, fmt.Sprintf(rows, field, values[0], values[1])); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("another %s: %v", field, err)
		}
	}
}

func TestInstancesThatDifferGetIDsOfTheirOwn(t *testing.T) {
	const variants = 40 // more than the list that is searched without a map
	rec := &registry.Record{}
	for n := range 3 * variants {
		rec.Instances = append(rec.Instances, registry.Instance{ID: "a", Endpoints: []registry.Endpoint{{Address: "h"}}, Zone: fmt.Sprint(n % variants)})
	}
	for range 2 { // a source and the engine may both call it
		if rec.DropRepeats(); len(rec.Instances) != variants || len(rec.DataErrors) > 0 {
			t.Fatalf("%d instances, %v", len(rec.Instances), rec.DataErrors)
		}
		for n, in := range rec.Instances[1:] {
			if want := fmt.Sprint("a#", n+2); in.ID != want {
				t.Errorf("id %q, want %q", in.ID, want)
			}
		}
	}
}
