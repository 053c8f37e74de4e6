package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// warningShown is how long the status tells of a path.
	warningShown = 24 * time.Hour
	// minUnlike pages must differ before that is no coincidence.
	minUnlike = 3
)

// siteWarnings tell of signs that an outage would serve other pages than the origin does. Only the operator can judge them.
type siteWarnings struct {
	unlike atomic.Pointer[sighting] // a stranger's page that is nothing like a visitor's
}

type sighting struct {
	path  string // of the last one
	count int
	at    time.Time
}

// noteSighting may miss one of two that come at once, which a warning can bear.
func noteSighting(last *atomic.Pointer[sighting], target string) {
	path, _, _ := strings.Cut(target, "?")
	next := &sighting{strings.Clone(path), 1, time.Now()}
	if before := last.Load(); before.isShown() {
		next.count += before.count
	}
	last.Store(next)
}

func (s *sighting) isShown() bool { return s != nil && time.Since(s.at) < warningShown }

// Warnings returns a sentence with the remedy for each sign.
func (s *Server) Warnings() (list []string) {
	if last := s.warnings.unlike.Load(); last.isShown() && last.count >= minUnlike {
		list = append(list, fmt.Sprintf("the stranger has got %d pages whose size is nothing like that of a visitor's, such as %s; "+
			"an outage would serve those, so check whether the origin shows it a paywall or a notice", last.count, last.path))
	}
	return append(list, s.addressWarnings()...)
}
