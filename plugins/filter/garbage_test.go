package filter_test

import (
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// The guest has memory for one call, and traps in the second.
func TestACallThatFindsTheMemoryFullOfGarbageIsRepeated(t *testing.T) {
	o := hostile("garbage")
	o.Manifest, o.Pool, o.May = "../testdata/hostile/rewrite.yaml", 1, []guest.May{guest.MayDrop, guest.MayRewrite}
	f, rec := newFilter(t, o), documented(`{}`, 3)
	for range 3 {
		if err := f.Filter(&request{}, rec, &registry.Selection{All: true}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := f.Rewrite(&request{}, rec, registry.OwnDocument, rec.Document); err != nil {
		t.Fatal(err)
	}
	if s := f.Status(); s.Recycled != 3 || s.Calls != 7 || s.Instances != 1 || s.Failures["trap"] != 0 {
		t.Errorf("status %+v, want 7 calls, of which 3 were repeated", s)
	}
}

func TestACallThatFailsWithoutGarbageIsNotRepeated(t *testing.T) {
	f := newFilter(t, hostile("growpages"))
	if err := f.Filter(&request{}, sealed(3), &registry.Selection{All: true}); err == nil || f.Status().Recycled != 0 {
		t.Errorf("%v, status %+v", err, f.Status())
	}
}
