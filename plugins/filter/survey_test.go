package filter_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

type listing struct {
	*request
	survey *registry.Survey
}

func (l listing) Survey() *registry.Survey { return l.survey }
func (l listing) Done() <-chan struct{}    { return l.survey.Done() }

func TestAListStopsAskingWithARequestThatKeepsFailing(t *testing.T) {
	for _, onFailure := range []string{"open", "closed"} {
		f, _, _ := touchy(t, onFailure)
		l := listing{inMood("error"), registry.NewSurvey(t.Context())}
		for n := 0; n < 30 && !l.survey.Over(); n++ {
			sel := &registry.Selection{All: true}
			if err := f.Filter(l, service(fmt.Sprint("s", n), 3), sel); onFailure == "open" && (err != nil || len(sel.Picks) != 1) {
				t.Fatalf("service %d: %v, %v", n, sel, err)
			}
		}
		if got := f.Status().Failures["guest"]; got != 8 || l.survey.Over() != (onFailure == "closed") {
			t.Errorf("%s: %d failures, over: %t", onFailure, got, l.survey.Over())
		}
	}
}

func TestALoopEndsWithItsRequest(t *testing.T) {
	f, _, _ := touchy(t, "open")
	l := listing{inMood("loop"), registry.NewSurvey(t.Context())}
	l.survey.End()
	err := f.Filter(l, sealed(3), &registry.Selection{All: true})
	if s := f.Status(); !errors.Is(err, registry.ErrFilterFailed) || s.Running.Failed != 0 {
		t.Errorf("%v, status %+v", err, s)
	}
}
