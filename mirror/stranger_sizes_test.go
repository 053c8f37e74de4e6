package mirror_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestACopyKnowsTheSizesOfViewsUntilItsPageChanges(t *testing.T) {
	var held *registry.Record
	for _, step := range []struct{ own, viewed, known, unknown int }{{1000, 1200, 1005, 1400}, {1001, 1400, 1200, 700}, {500, 700, 500, 1200}} {
		h := http.Header{}
		mirror.MarkSizes(h, step.own, step.viewed, held)
		held = new(mirror.Options).NewRecord("a#", http.StatusOK, h, nil, 0)
		if mirror.MayHaveChanged(held, step.viewed) || mirror.MayHaveChanged(held, step.known) || !mirror.MayHaveChanged(held, step.unknown) {
			t.Errorf("%+v: the copy notes %v", step, h)
		}
	}
}
