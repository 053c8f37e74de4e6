package cache

import (
	"testing"
	"time"
)

// A lookup may be held up between finding an entry and reading its age.
func TestAWatchDoesNotConfirmAnEntryThatItHasReplaced(t *testing.T) {
	for _, heard := range []time.Duration{0, time.Minute} {
		e := &entry{watch: &watch{}}
		e.watch.heardAt.Store(int64(heard))
		e.noteReplaced()
		e.watch.heardAt.Store(int64(time.Hour))
		if got := e.confirmedAt(); got != heard {
			t.Errorf("confirmed at %s, want %s", got, heard)
		}
	}
}
