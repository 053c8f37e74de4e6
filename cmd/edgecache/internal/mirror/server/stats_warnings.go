package server

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
)

const (
	// warningShown is how long the status tells of a path.
	warningShown = 24 * time.Hour
	// minUnlike pages must differ before that is no coincidence.
	minUnlike = 3
)

// siteWarnings tell of signs that an outage would serve other pages than the origin does. Only the operator can judge them.
type siteWarnings struct {
	restricted atomic.Pointer[sighting] // a shared page that a visitor was refused
	unlike     atomic.Pointer[sighting] // a stranger's page that is nothing like a visitor's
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

// noteRestriction takes the entry that a visitor's lookup has begun with, and its result.
func (w *siteWarnings) noteRestriction(t *transaction, held, got *found) {
	wasShared := held.err == nil && mirror.KindOf(held.Record) == variant.Page && !t.query.Private
	refused := got.own.Status == http.StatusUnauthorized || got.own.Status == http.StatusForbidden
	if wasShared && refused {
		noteSighting(&w.restricted, t.request.target)
	}
}

// Warnings returns a sentence with the remedy for each sign.
func (s *Server) Warnings() (list []string) {
	if last := s.warnings.restricted.Load(); last.isShown() {
		list = append(list, fmt.Sprintf("%s was shared, and then refused to a visitor without cookies; if the origin admits only some addresses there, "+
			"give those paths a rule with `pass`, because an outage would serve them to anybody", last.path))
	}
	if last := s.warnings.unlike.Load(); last.isShown() && last.count >= minUnlike {
		list = append(list, fmt.Sprintf("the stranger has got %d pages whose size is nothing like that of a visitor's, such as %s; "+
			"an outage would serve those, so check whether the origin shows it a paywall or a notice", last.count, last.path))
	}
	return list
}
