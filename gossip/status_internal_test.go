package gossip

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestStatesOfMembers(t *testing.T) {
	for _, c := range []struct {
		view  protocol.MemberView
		alive bool
		want  string
	}{
		{protocol.MemberView{Heard: true}, false, "alive"}, {protocol.MemberView{Heard: true}, true, "alive"},
		{protocol.MemberView{}, true, "suspect"}, {protocol.MemberView{}, false, "failed"},
		{protocol.MemberView{Member: protocol.Member{Out: true}}, true, "left"},
	} {
		if got := stateOf(c.view, c.alive); got != c.want {
			t.Errorf("%+v, alive in memberlist %t: %s, want %s", c.view, c.alive, got, c.want)
		}
	}
}
