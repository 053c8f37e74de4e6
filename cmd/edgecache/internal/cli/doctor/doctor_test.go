package doctor_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
)

func TestACheckThatHangsTakesNoOtherWithIt(t *testing.T) {
	synctest.Test(t, checkThatHangsTakesNoOtherWithIt)
}

func checkThatHangsTakesNoOtherWithIt(t *testing.T) {
	hangs := make(chan struct{})
	ended := make(chan struct{})
	reports := doctor.Run(t.Context(), []doctor.Check{
		{Subject: "disk", Look: func(_ context.Context, n *doctor.Notes) {
			defer close(ended)
			n.Saw("a directory")
			<-hangs
			n.Wrong("mend", "too late")
		}},
		{Subject: "ports", Look: func(_ context.Context, n *doctor.Notes) { n.Wrong("mend %", "port %d", 80) }},
	}, 10*time.Millisecond)
	close(hangs)
	<-ended
	if r := reports[0]; r.Subject != "disk" || r.Seen != "a directory" || len(r.Findings) != 1 || !strings.Contains(r.Findings[0].What, "did not end within 10ms") {
		t.Errorf("the check that hangs: %+v", r)
	}
	if r := reports[1]; !r.Wrong() || len(r.Findings) != 1 || r.Findings[0] != (doctor.Finding{Wrong: true, What: "port 80", Mend: "mend %"}) {
		t.Errorf("the other check: %+v", r)
	}
}

func TestABusyMachineIsNotWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := make(chan struct{})
		defer close(slow)
		r := doctor.Run(t.Context(), []doctor.Check{{Subject: "ports", SlowIfBusy: true, Look: func(context.Context, *doctor.Notes) { <-slow }}}, time.Second)[0]
		if r.Wrong() || len(r.Findings) != 1 || !strings.Contains(r.Findings[0].Mend, "less busy") {
			t.Errorf("a late check of the ports: %+v", r)
		}
	})
}
