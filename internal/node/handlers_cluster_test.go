package node

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/duty"
)

func TestOnlyTheHandlersOfMostMembersAreNeeded(t *testing.T) {
	// The first member is this one. h has the handler, a dash lacks it, and o is too old to announce anything.
	// After a star, the member has needed the handler before.
	for members, needs := range map[string]bool{
		"-hh": true, "hhh": false, "-h-": false, "hh-": false, "-h": false, "-hho": false,
		"*": true, "*-": true, "*-h": true, "*-oo": true, "*-h-": true, "*--": false, "*hh": false,
	} {
		var list []duty.Member
		var before []string
		members, needed := strings.CutPrefix(members, "*")
		if needed {
			before = []string{"handler join of mirror api"}
		}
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
		if got := fmt.Sprint(handlersByMirror(lackedHandlers(list, before))); (got == "map[api:[join]]") != needs {
			t.Errorf("%s after %v: %s", members, before, got)
		}
	}
}
