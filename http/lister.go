package http

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// A lister is a caller who asks about many names. It implements [registry.SurveyAttrs].
type lister struct {
	caller
	survey *registry.Survey
}

func (s *lister) Survey() *registry.Survey { return s.survey }
func (s *lister) Done() <-chan struct{}    { return s.survey.Done() }

// Done implements [registry.EndingAttrs].
func (c *call) Done() <-chan struct{} { return c.port.server.base.Done() }

// whileWanted returns a context that ends when the client has gone. Without filters nothing
// takes long enough to look for that.
func (c *call) whileWanted() (_ context.Context, done func()) {
	s := c.port.server
	if len(s.filters()) == 0 {
		return s.base, func() {}
	}
	return s.present.whileThere(s.base, connOf(c.ctx))
}

// givesUp reports whether a survey is over, and ends it if slow filters have used up the time
// of ctx. If a registry that hangs has, the names that the node holds must still be judged.
func givesUp(ctx context.Context, survey *registry.Survey) bool {
	if survey.Slow() && ctx.Err() != nil {
		survey.End()
	}
	return survey.Over()
}
