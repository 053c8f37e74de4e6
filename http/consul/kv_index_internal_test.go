package consul

import (
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
)

func TestAClientThatAsksAfterADeletionAlwaysGetsANewIndex(t *testing.T) {
	at := func(index uint64) *registry.Answer {
		return &registry.Answer{Record: &registry.Record{Revision: registry.Revision{Order: index}}}
	}
	before, after := at(2), at(3)
	keys := consulkv.Snapshot{{ModifyIndex: 1}, {Key: "app/deleted", ModifyIndex: 2}}
	for i := range 8 << listBits {
		keys[0].Key = "app/" + strconv.Itoa(i)
		both, one := newKeyView(keys, before), newKeyView(keys[:1], after)
		q := keyQuery{recurse: true}
		q.index = q.keyIndex(&both)
		if !q.knows(&both) || q.keyIndex(&one) == q.index {
			t.Fatalf("beside %s, the deletion goes unnoticed", keys[0].Key)
		}
	}
}
