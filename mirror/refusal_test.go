package mirror_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

func TestARefusalEndsWithALaterAcceptanceOrLapses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r mirror.Refusal
		r.Refused(time.Now())
		if r.Accepted(time.Now().Add(-time.Second)); !r.Holds(time.Minute) {
			t.Error("an older response has ended the refusal")
		}
		if r.Accepted(time.Now()); r.Holds(time.Minute) {
			t.Error("the refusal outlasts an acceptance")
		}
		r.Refused(time.Now())
		if time.Sleep(time.Minute); r.Holds(time.Minute) {
			t.Error("the refusal does not lapse")
		}
	})
}
