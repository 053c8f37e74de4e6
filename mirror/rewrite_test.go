package mirror_test

import (
	"encoding/json"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestARuleDropsAndSortsParameters(t *testing.T) {
	rule := mirror.Rule{DropParameters: []string{"utm_*", "v"}, SortParameters: true}
	for target, want := range map[string]string{
		"/a":                       "/a",
		"/a?":                      "/a?",
		"/a?utm_source=x&v":        "/a",
		"/a?b=2&utm_a=1&a=1&b=1":   "/a?a=1&b=2&b=1",
		"/a?a-b=1&a=2&value=utm_a": "/a?a=2&a-b=1&value=utm_a",
		"/a?b=%26v=1&a=?":          "/a?a=?&b=%26v=1",
	} {
		if got := rule.Target(target); got != want || rule.Target(got) != got {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
	if n := testing.AllocsPerRun(10, func() { rule.Target("/a?a=1&b=2") }); n > 0 {
		t.Errorf("a target that stays takes %v allocations", n)
	}
}

// Stored entries would be stale with another text, and members of the last release would share none.
func TestTheJSONOfARuleHasOnlyTheNewKeysThatItUses(t *testing.T) {
	text, _ := json.Marshal(mirror.Rule{Path: "/a"})
	if want := `{"Path":"/a","TTL":null,"StaleIfError":null,"Invalidate":null,"Pass":false}`; string(text) != want {
		t.Errorf("%s, want %s", text, want)
	}
}
