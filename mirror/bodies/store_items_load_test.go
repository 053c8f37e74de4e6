package bodies_test

import (
	"testing"

	"github.com/edgecache/edgecache/mirror/bodies"
)

func TestAReadAfterAStartIndexesOnlyItsOwnItem(t *testing.T) {
	o := bodies.Options{Dir: t.TempDir(), Block: 4096}
	first := open(t, o)
	pages := putPages(t, first, 10)
	first.Close()

	s := open(t, o)
	if !pages[3].isIn(t, s) || !pages[4].isIn(t, s) || newPage(10, pageSize).isIn(t, s) || s.Stats().Files != 2 {
		t.Fatalf("after two reads and a miss: %+v, want two items", s.Stats())
	}
	sweepBut(s, pages, oddPages)
	s.Load(t.Context())
	s.Trim()
	wantOnly(t, s, pages, func(n int) bool { return n != 4 })
}
