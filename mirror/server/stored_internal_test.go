package server

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func TestAHeadKnowsItsSize(t *testing.T) {
	for name, h := range map[string]*head{
		"plain":  {},
		"packed": {Head: mirror.Head{Packed: true}, spillID: bodies.NewID(), file: new(hotFile), detours: new(detours)},
	} {
		h.Fields = mirror.Fields{{Name: "Content-Md5", Value: "1"}, {Name: "Date", Value: "today"}, {Name: "Link", Value: strings.Repeat("l", 3000)}}
		h.writeLines(&mirror.Rule{})
		if said, found := h.DerivedSize(), registry.SizeOf(h); said < found*9/10 || said > found*11/10 {
			t.Errorf("%s: it says %d bytes, and has %d", name, said, found)
		}
	}
}
