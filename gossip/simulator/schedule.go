package simulator

import (
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/eventqueue"
)

// A schedule has the simulated time, and what will happen at which time.
type schedule struct {
	now   protocol.Time
	queue eventqueue.Queue[protocol.Time]
}

// after runs something after a time.
func (s *schedule) after(d protocol.Time, run func()) { s.queue.Add(s.now+max(d, 0), run) }

// next runs what comes next. It returns false if that is later than end, or if
// nothing comes.
func (s *schedule) next(end protocol.Time) bool {
	at, run, ok := s.queue.Next(end)
	if ok {
		s.now = at
		run()
	}
	return ok
}
