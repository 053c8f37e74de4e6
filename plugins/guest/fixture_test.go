package guest_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
)

func TestEachFailureOfACaseComesOnceAndWhole(t *testing.T) {
	fetch, status, trap := errors.New("no exchange"), errors.New("status 502"), errors.New("trap\nat f\nat f")
	got := errors.Join(guest.Wrongs([]guest.Result{
		{},
		{Case: "retries", Wrong: errors.Join(errors.Join(fetch, fetch), status)},
		{Case: "recurses", Wrong: errors.Join(fetch, trap)},
		{Case: "wraps", Wrong: fmt.Errorf("%w after %w", status, fetch)},
	})...)
	if want := "retries, recurses: no exchange\nretries: status 502\nrecurses: trap\nat f\nat f\nwraps: status 502 after no exchange"; fmt.Sprint(got) != want {
		t.Errorf("got\n%v\nwant\n%s", got, want)
	}
}
