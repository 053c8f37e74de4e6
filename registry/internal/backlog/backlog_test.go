package backlog_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry/internal/backlog"
)

func TestAReaderIsBehindWhileAMessageWaitsTooLong(t *testing.T) {
	type step struct {
		after     time.Duration
		read, end int64
		behind    bool
	}
	const s = time.Second
	for name, steps := range map[string][]step{
		"quiet":           {{0, 3, 3, false}, {time.Hour, 3, 3, false}},
		"busy":            {{0, 0, 9, false}, {4 * s, 10, 19, false}, {4 * s, 20, 29, false}},
		"stuck":           {{0, 3, 4, false}, {4 * s, 3, 4, false}, {2 * s, 3, 4, true}, {s, 4, 4, false}},
		"slow":            {{0, 0, 9, false}, {6 * s, 9, 30, true}, {s, 20, 35, true}, {s, 30, 36, false}},
		"the log was cut": {{0, 3, 9, false}, {6 * s, 3, 3, false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var m backlog.Meter
			for i, step := range steps {
				time.Sleep(step.after)
				if got := m.Behind(step.read, step.end); got != step.behind {
					t.Errorf("%s, step %d: behind is %v", name, i, got)
				}
			}
		})
	}
}
