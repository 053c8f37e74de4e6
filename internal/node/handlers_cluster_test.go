package node

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/duty"
)

func TestOnlyTheHandlersOfMostMembersAreNeeded(t *testing.T) {
	// The first member is this one. h has the handler, a dash lacks it, and o is too old to announce anything.
	for members, want := range map[string]string{"-hh": "map[api:[join]]", "hhh": "map[api:[join]]", "-h-": "map[]", "hh-": "map[]", "-h": "map[]", "-hho": "map[]"} {
		var list []duty.Member
		for i, kind := range members {
			m := duty.Member{Self: i == 0, Said: &duty.Announcement{Plugins: []duty.Plugin{{Name: "plugin zone"}}}}
			switch kind {
			case 'h':
				m.Said.Plugins = append(m.Said.Plugins, duty.Plugin{Name: "handler join of mirror api"})
			case 'o':
				m.Said = nil
			}
			list = append(list, m)
		}
		if got := fmt.Sprint(handlersOfMost(list)); got != want {
			t.Errorf("%s: %s, want %s", members, got, want)
		}
	}
}
