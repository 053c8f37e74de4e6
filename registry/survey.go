package registry

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
)

// EndingAttrs are Attrs of a request that may end before its answer. Once Done is closed, a
// filter that would take long returns an error that matches [ErrFilterFailed] instead.
type EndingAttrs interface {
	Attrs
	Done() <-chan struct{}
}

// SurveyAttrs are Attrs of a request that asks about many names.
type SurveyAttrs interface {
	EndingAttrs
	Survey() *Survey
}

// ErrSurveyOver is the error of a list that was given up. It matches [ErrFilterFailed].
var ErrSurveyOver = fmt.Errorf("%w: it keeps failing or takes too long for this request, so the list was given up", ErrFilterFailed)

// A Survey is what filters know about one request for many names, so that they do not fail
// for each of them in turn. It is safe for concurrent use.
type Survey struct {
	ctx    context.Context
	end    context.CancelFunc
	faults sync.Map // of *atomic.Int32, by the name of a filter
	slow   atomic.Bool
}

// NewSurvey returns a survey that ends with ctx. The caller must call End.
func NewSurvey(ctx context.Context) *Survey {
	s := &Survey{}
	s.ctx, s.end = context.WithCancel(ctx)
	return s
}

// End gives the survey up.
func (s *Survey) End() { s.end() }

// Done is closed when the survey has ended.
func (s *Survey) Done() <-chan struct{} { return s.ctx.Done() }

// Over reports whether the survey has ended.
func (s *Survey) Over() bool { return s.ctx.Err() != nil }

// Faults counts for how many names in a row the request itself has made a filter fail.
func (s *Survey) Faults(filter string) *atomic.Int32 {
	n, ok := s.faults.Load(filter)
	if !ok {
		n, _ = s.faults.LoadOrStore(filter, new(atomic.Int32))
	}
	return n.(*atomic.Int32)
}

// NoteSlow notes that a call of a filter has had to wait behind slow ones, or run out of time.
func (s *Survey) NoteSlow() { s.slow.Store(true) }

// Slow reports whether NoteSlow was called.
func (s *Survey) Slow() bool { return s.slow.Load() }
