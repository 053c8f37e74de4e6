package protocol_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestANodeGivesUpItsIDOnlyIfNoMajorityCanMissIt(t *testing.T) {
	type list = []protocol.Member
	me, other := protocol.Member{ID: 1, In: true, Name: "gold"}, protocol.Member{ID: 2, In: true, Name: "other"}
	out := func(m protocol.Member) protocol.Member { m.Out = true; return m }
	expelled := out(me)
	expelled.Expelled = true
	for _, row := range []struct {
		name          string
		members, keep list
		may           bool
	}{
		{"copy", nil, nil, true},
		{"copy", list{me}, nil, true},
		{"copy", list{me, out(other)}, list{out(me), out(other)}, true},
		{"copy", list{out(me), other}, list{out(me), other}, true},
		{"copy", list{me, other}, list{me, other}, false},
		{"copy", list{expelled}, list{expelled}, false},
		{"gold", list{me}, list{me}, false},
	} {
		if keep, may := protocol.MayBeCopy(1, row.name, row.members); may != row.may || !slices.Equal(keep, row.keep) {
			t.Errorf("%+v: %+v, %t", row, keep, may)
		}
	}
}
