package store

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

func TestASweepRestsBetweenTheEntriesOfAStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openOn(t, vfs.NewMem(), testDir)
		for i := range 3 {
			if err := tryPut(t, s, expiring(fmt.Sprint("entry-", i), time.Hour, 10)); err != nil {
				t.Fatal(err)
			}
		}
		const work = time.Millisecond
		var judged []time.Duration
		began := time.Now()
		s.JudgeBy(func(e *registry.Stored) (int64, bool) {
			judged = append(judged, time.Since(began))
			<-time.After(work)
			return e.Expires, false
		})
		if err := s.advance(s.dir.Load(), newWalk(0, endOfIndex), sweepRest); err != nil {
			t.Fatal(err)
		}
		const each = (1 + sweepRest) * work
		if took := time.Since(began); len(judged) != 3 || judged[1] != each || took != 3*each {
			t.Errorf("entries were judged after %v, and the step took %v; want one each %v", judged, took, each)
		}
	})
}
