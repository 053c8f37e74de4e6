package core_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
)

func TestTheHoldRisesBeforeTheOfferAndFallsALeaseAfterIt(t *testing.T) {
	const s = time.Second
	term := core.NewTerm(1*s, 10*s, 10*s, 10*s)
	for _, step := range []struct{ at, set, offer, hold time.Duration }{
		{2, 10, 10, 10}, {20, 60, 10, 60}, {23, 60, 10, 60}, {24, 60, 60, 60}, {30, 20, 20, 60}, {40, 5, 5, 60}, {89, 5, 5, 60}, {90, 5, 5, 5},
	} {
		term.Set(step.set * s)
		if offer, hold := term.Show(step.at * s); offer != step.offer*s || hold != step.hold*s {
			t.Errorf("%+v: offer %s, hold %s", step, offer, hold)
		}
	}
}
