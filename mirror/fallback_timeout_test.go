package mirror_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestTheFallbackTimeoutFollowsTheLastWholeResponseAndTheLast304(t *testing.T) {
	var rec *registry.Record
	for i, step := range []struct {
		whole      bool
		took, want time.Duration
	}{{true, 8, 12}, {true, 8, 24}, {true, 8, 32}, {false, 0, 32}, {false, 10, 40}, {false, 0, 32}, {true, 1, 5},
		{true, 30, 8}, {true, 30, 16}, {false, 0, 16}, {true, 0, 5}, {false, 30, 8}} { // these long ones may have hung
		header := http.Header{}
		mirror.MarkSlow(header, step.took*time.Second, rec, !step.whole)
		rec = options(nil).NewRecord("a#", 200, header, nil, 0)
		if got := mirror.FallbackTimeout(rec); got != step.want*time.Second {
			t.Errorf("step %d: %s, want %d s", i, got, step.want)
		}
	}
}
