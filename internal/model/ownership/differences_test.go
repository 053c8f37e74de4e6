package ownership_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

// configured returns members a, b, c and so on with the ids 1, 2, 3. Each text has
// the registries of one member as NAME=FINGERPRINT, with ! before those that it
// cannot reach.
func configured(texts ...string) (members []ownership.Member) {
	for i, text := range texts {
		m := ownership.Member{ID: uint64(i + 1), Node: string(rune('a' + i)), Said: &ownership.Announcement{}}
		for field := range strings.FieldsSeq(text) {
			field, cut := strings.CutPrefix(field, "!")
			name, fingerprint, _ := strings.Cut(field, "=")
			m.Said.Registries = append(m.Said.Registries, ownership.Capability{Name: name, Fingerprint: fingerprint, Reaches: !cut})
		}
		members = append(members, m)
	}
	return members
}

func TestFindingsNameTheMembersThatDiffer(t *testing.T) {
	for _, c := range []struct {
		members []string
		want    map[uint64]string
	}{
		{[]string{"r=1", "r=1"}, nil},
		{[]string{"r=2", "r=1", "r=1"}, map[uint64]string{1: "registry r differs from b, c"}},
		{[]string{"r=1", "r=2"}, map[uint64]string{1: "registry r differs from b", 2: "registry r differs from a"}},
		{[]string{"r=1", "r=2", "r=3"}, map[uint64]string{1: "registry r differs from b, c", 2: "registry r differs from a, c", 3: "registry r differs from a, b"}},
		{[]string{"r=1", "r=1", "!s=1"}, map[uint64]string{3: "cannot reach registry s; lacks registry r, unlike a, b; has registry s, unlike a, b"}},
		{[]string{"r=1 s=1", "r=1 s=1", "s=1 r=1"}, map[uint64]string{3: "the order of registries, feeds or filters differs from a, b"}},
		{[]string{"r=2", "r=1", "r=1", "r=1", "r=1", "r=1", "r=1"}, map[uint64]string{1: "registry r differs from b, c, d, e, and 2 more"}},
	} {
		if got := ownership.Findings(configured(c.members...)); !maps.Equal(got, c.want) {
			t.Errorf("%q: %v, want %v", c.members, got, c.want)
		}
	}
}
