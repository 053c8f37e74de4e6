package freeze

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestOneOldRecordCostsNoOtherItsFreeze(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, row := range []struct {
			at, oldest, lasts time.Duration // at and oldest are ages
			kept              int
		}{
			{at: 5 * time.Minute, oldest: 20 * time.Minute, lasts: 40*time.Minute - time.Second, kept: 2},
			{at: 5 * time.Minute, oldest: 59 * time.Minute, lasts: 55*time.Minute - time.Second, kept: 1},
			{at: 2 * time.Hour, oldest: 3 * time.Hour, lasts: time.Hour, kept: 2}, // which is refused
		} {
			r := registry.FreezeRequest{At: time.Now().Add(-row.at), For: time.Hour}
			entries, note := fit(&r, []*registry.Entry{{Verified: r.At.UnixMilli()}, {Verified: time.Now().Add(-row.oldest).UnixMilli()}}, time.Hour)
			if r.For != row.lasts || len(entries) != row.kept || (note != "") != (row.kept < 2) {
				t.Errorf("%+v: %d records for %s, and the note %q", row, len(entries), r.For, note)
			}
		}
	})
}
