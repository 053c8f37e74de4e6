//go:build linux

package relay

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPacketsQueueForTheRateButNotForTheDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lane
		l.set(8000, time.Minute)
		book := func(wantSent time.Duration) {
			t.Helper()
			if sent, due := l.book(1000); time.Until(sent) != wantSent || due.Sub(sent) != time.Minute {
				t.Errorf("sent in %v and due %v later, want %v and 1m", time.Until(sent), due.Sub(sent), wantSent)
			}
		}
		book(time.Second)
		book(2 * time.Second)
		time.Sleep(time.Hour)
		book(time.Second)
	})
}
