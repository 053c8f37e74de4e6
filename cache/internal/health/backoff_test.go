package health_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

func TestWhatEndsABackoff(t *testing.T) {
	quota := &registry.UpstreamError{Err: errFailed, Status: 429, NameOnly: true}
	// Each step takes 100 ms. F: the name fails; w: it waits for the end of its pause; s: another name
	// is answered; e: with an error about that name; o: from a copy that is a minute old.
	for _, row := range []struct {
		steps string
		err   *registry.UpstreamError
		want  time.Duration
	}{
		{"F", unreached, s},
		{"FwFwF", unreached, 4 * s},
		{"FwFwFwFwF", unreached, 8 * s},
		{"FwFwFF", unreached, 3900 * ms}, // a try lengthens no pause
		{"FwFwFs", unreached, 0},
		{"FwFwFe", unreached, 3900 * ms},
		{"FwFwFo", unreached, 3900 * ms},
		{"FswFs", unreached, 1900 * ms},  // it fails alone
		{"FswFFs", unreached, 1800 * ms}, // and a try does not change that
		{"FswFwFs", unreached, 0},        // but an outage does
		{"FwFwFs", status(503, s), 900 * ms},
		{"FwFwFs", status(401, 0), 0},
		{"FwFwFs", quota, 3900 * ms},
	} {
		src := newSource()
		var b health.Backoff
		for _, step := range row.steps {
			src.now += 100 * ms
			switch step {
			case 'F':
				b = src.BackOff(src.now, b, row.err)
			case 'w':
				src.now = b.Until
			case 's':
				src.call("other", nil)
			case 'e':
				src.call("other", &registry.UpstreamError{Err: errFailed, NameOnly: true})
			case 'o':
				src.Observe(src.now, health.Call{Name: "other", Asked: src.now, Confirmed: src.now - time.Minute})
			}
		}
		if got := src.Pause(src.now, b); got != row.want {
			t.Errorf("after %s with %v, the pause is %s, want %s", row.steps, row.err, got, row.want)
		}
	}
}
