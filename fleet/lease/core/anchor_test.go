package core_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
)

// All clocks start at 0, when the leaf asks and the registry confirms. After 100 s a slow
// member answers a fast site, which pushes the record to its slow leaf.
func TestDriftDoesNotAddUpInAPush(t *testing.T) {
	const slow, fast = 98 * time.Second, 102 * time.Second
	confirmed, carried := core.Anchor{Sent: fast, Came: slow}.ToLeaf(0, 0)
	confirmed, _ = core.Anchor{}.ToLeaf(confirmed, carried)
	if age := slow - confirmed; age < slow {
		t.Errorf("%s old, and the slowest clock has measured %s", age, slow)
	}
}

// A lookup with max_age=0 relies on it.
func TestWhatWasConfirmedAfterAQuestionIsSoOnEachTier(t *testing.T) {
	const asked = time.Hour
	confirmed, carried := core.Anchor{Sent: time.Minute, Came: time.Second}.ToLeaf(time.Second, 0)
	if confirmed, _ = (core.Anchor{Sent: asked, Came: time.Minute}).ToLeaf(confirmed, carried); confirmed != asked {
		t.Errorf("confirmed at %s, and asked at %s", confirmed, asked)
	}
}
