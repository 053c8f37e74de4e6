package gossip

import (
	"testing"
	"time"
)

func TestOnlyMembersThatNobodyNeedsAreDialedSeldom(t *testing.T) {
	for _, row := range []struct {
		missing time.Duration
		eager   bool
		want    time.Duration
	}{{9 * time.Second, false, 0}, {30 * time.Second, false, time.Second}, {72 * time.Hour, false, dialMost}, {72 * time.Hour, true, dialEager}} {
		if got := dialPause(row.missing, row.eager); got != row.want {
			t.Errorf("%+v: %s", row, got)
		}
	}
}
