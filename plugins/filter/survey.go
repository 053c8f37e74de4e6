package filter

import (
	"errors"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// mostFaults is for how many names in a row a request may make the guest fail. Then its list
// takes that for granted.
const mostFaults = 8

// errLeft is no failure of the guest, and counts nowhere.
var errLeft = refusal(guest.Fail("busy", errors.New("the request has ended")))

// endOf returns the channel that is closed when a request has ended, or nil.
func endOf(attrs registry.Attrs) <-chan struct{} {
	if p, ok := attrs.(plainAttrs); ok {
		attrs = p.Attrs
	}
	if a, ok := attrs.(registry.EndingAttrs); ok {
		return a.Done()
	}
	return nil
}

func hasEnded(attrs registry.Attrs) bool {
	select {
	case <-endOf(attrs):
		return true
	default:
		return false
	}
}

// surveyOf returns nil unless a request asks about many names.
func surveyOf(attrs registry.Attrs) *registry.Survey {
	if a, ok := attrs.(registry.SurveyAttrs); ok {
		return a.Survey()
	}
	return nil
}

// askInSurvey is ask for one of many names.
func (g *generation) askInSurvey(q *question, s *registry.Survey) error {
	faults := s.Faults(g.Name)
	if faults.Load() >= mostFaults && g.failsOpen.Load() {
		if again := g.askPlainly(q); isVerdict(again) {
			return again
		}
	}
	err := g.askOnce(q)
	switch {
	case q.atFault:
		if faults.Add(1) >= mostFaults && !g.failsOpen.Load() {
			s.End()
		}
	case isVerdict(err):
		faults.Store(0)
	}
	return err
}

func noteSlowSurvey(q *question) {
	if s := surveyOf(q.attrs); s != nil {
		s.NoteSlow()
	}
}
