package adapter

import (
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestTheLastStatusIsTheCauseOfAGuestsFailure(t *testing.T) {
	t.Parallel()
	c := &call{ctx: t.Context()}
	for status, want := range map[int]fault.Cause{200: fault.Unknown, 401: fault.Credential, 429: fault.Throttled, 503: fault.ServerError} {
		c.noteRequest(time.Now(), &exchange{answer: &http.Response{StatusCode: status}}, nil)
		if got := fault.CauseOf(c.failed("in its own words", guest.CodeDenied)); got != want {
			t.Errorf("after %d: %q, want %q", status, got, want)
		}
	}
}
