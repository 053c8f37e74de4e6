package filter_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAnInstanceThatReportsAnErrorStays(t *testing.T) {
	o := hostile("verdict-error")
	o.Pool = 1
	f := newFilter(t, o)
	if err := f.Filter(&request{}, sealed(3), &registry.Selection{All: true}); err == nil || f.Status().Instances != 1 {
		t.Errorf("%v, status %+v", err, f.Status())
	}
}
