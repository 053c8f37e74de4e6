package upstream_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestA403IsARefusalOnlyForManyPathsOrSomeThatWereServed(t *testing.T) {
	type step struct {
		method        string
		status        int
		first, number int // of the paths
	}
	served, forbidden := step{"GET", 200, 0, 3}, step{"GET", 403, 0, 3}
	for what, tc := range map[string]struct {
		change func(*mirror.Options)
		steps  []step
		want   error
	}{
		"paths that were served":   {withKey, []step{served, forbidden}, mirror.ErrForbidden},
		"a success afterwards":     {withKey, []step{served, forbidden, served, {"GET", 403, 0, 1}}, nil},
		"two deleted objects":      {withKey, []step{served, {"GET", 403, 0, 2}, {"GET", 403, 0, 2}}, nil},
		"some missing paths":       {withKey, []step{served, {"GET", 403, 10, 19}}, nil},
		"wrong from the start":     {withKey, []step{{"GET", 403, 0, 20}}, mirror.ErrForbidden},
		"a credential for reads":   {withKey, []step{served, {"PUT", 403, 0, 20}}, nil},
		"no credential of its own": {nil, []step{served, {"GET", 403, 0, 20}}, nil},
	} {
		r := newRig(t, tc.change)
		for _, s := range tc.steps {
			for i := range s.number {
				r.answer(s.status, "", "")
				r.send(s.method, fmt.Sprint("/", s.first+i), "", "")
			}
		}
		if got := r.Refusal(); got != tc.want {
			t.Errorf("%s: %v, want %v", what, got, tc.want)
		}
	}
}
