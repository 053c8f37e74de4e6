package feed_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

func TestAMapperNamesWhatNoMessageHasHad(t *testing.T) {
	m, err := feed.Mapping{
		Key: registry.Strings{"/rows/*/id", "/olds/*/id"}, Name: "{key}", Match: "user:{key}", Value: "/rows", Time: "/tiem",
		Action: "/op", Actions: map[string]string{"u": "change", "d": "delete", "*": "ignore"},
	}.Compile()
	if err != nil || m.HadMessage() {
		t.Fatal(err)
	}
	const slips = "{key /olds/*/id } {time /tiem } {actions d }]"
	for _, row := range [][2]string{{"order:1", "[{match user:{key} } " + slips}, {"user:1", "[" + slips}} {
		m.Batch([]feed.Message{{Value: fmt.Appendf(nil, `{"op": "u", "time": 1, "rows": [{"id": %q}]}`, row[0])}})
		if got := fmt.Sprint(m.Unmatched()); got != row[1] || !m.HadMessage() {
			t.Errorf("after %s: %s, want %s", row[0], got, row[1])
		}
	}
}
