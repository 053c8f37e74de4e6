package gossip

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestForgettingIsAdvisedOnlyWhereItIsNeededAndHelps(t *testing.T) {
	// Each letter is a member: alive, new and alive, failed, new and failed (g), suspect, left.
	for members, want := range map[string]string{
		"aaf": "", "af": "f", "aff": "f f", "affnn": "f f", "aafn": "", "agg": "g g", "nf": "f", "afs": "", "aaffs": "f f", "all": "",
	} {
		var views []protocol.MemberView
		alive := map[protocol.NodeID]bool{}
		for i, c := range members {
			m := protocol.Member{ID: protocol.NodeID(i), Name: string(c), In: c != 'n' && c != 'g', Out: c == 'l'}
			views, alive[m.ID] = append(views, protocol.MemberView{Member: m, Heard: c == 'a' || c == 'n'}), c == 's'
		}
		if got := strings.Join(blockers(views, alive), " "); got != want {
			t.Errorf("%s: %q, want %q", members, got, want)
		}
	}
}
