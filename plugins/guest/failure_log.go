package guest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	mostIncidents = 20               // in the status of a plugin
	mostLogged    = 20               // services that the log names within logSpan
	logSpan       = 10 * time.Minute // after this time, the log repeats a failure that goes on
	failingFor    = time.Minute      // a plugin counts as failing for so long after a failure of its own
	mostTold      = 1 << 10          // the greatest length of a failure's text in the status, in bytes
)

// An incident is all failures of one kind that a version has had for one service.
type incident struct {
	registry.PluginFailure
	last *Failure // its text is made only when somebody asks, because a failure may recur in each request
}

// A FailureLog has what one version of a plugin has reported of its failures. The
// zero value is ready to use.
type FailureLog struct {
	blamed atomic.Pointer[time.Time] // when the version last failed by its own fault

	mu     sync.Mutex // protects the fields below
	since  time.Time
	logged map[subject]bool
}

type subject struct {
	kind string
	key  registry.Key
}

// Note counts a failure of p, and reports whether the caller should log it. key is
// empty if the call was about no single service. own says that the plugin is to
// blame, and not an outage of its registry, which fails all services alike.
func (l *FailureLog) Note(p *Program, f *Failure, key registry.Key, own bool) (isNew bool) {
	now := time.Now()
	p.Stats.Failed(f)
	p.Stats.remember(p.Module, f, key, now)
	if own {
		l.blamed.Store(&now)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.logged == nil || now.Sub(l.since) > logSpan {
		l.since, l.logged = now, map[subject]bool{}
	}
	s := subject{f.Kind, key}
	if l.logged[s] {
		return false
	}
	if !own || len(l.logged) >= mostLogged {
		s.key = registry.Key{}
	}
	isNew = !l.logged[s]
	l.logged[s] = true
	return isNew
}

// Failing reports whether the version has lately failed by its own fault. Calls
// that succeeded since do not count, or a failure of some calls would not show.
func (l *FailureLog) Failing() bool {
	at := l.blamed.Load()
	return at != nil && time.Since(*at) < failingFor
}

// Version names a module for people: by its manifest, and the beginning of its hash.
func (m *Module) Version() string {
	var s registry.PluginStatus
	m.Report(&s)
	return versionOf(s.Plugin, s.SHA256)
}

func versionOf(plugin, sha256 string) string { return fmt.Sprintf("%s, sha256 %.12s", plugin, sha256) }

// remember makes a failure the newest incident.
func (s *Stats) remember(m *Module, f *Failure, key registry.Key, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.IndexFunc(s.incidents, func(i incident) bool {
		return i.Kind == f.Kind && i.Service == key.Name && i.Registry == key.Registry && i.SHA256 == m.SHA256
	})
	var i incident
	if at >= 0 {
		i = s.incidents[at]
		s.incidents = slices.Delete(s.incidents, at, at+1)
	} else {
		var version registry.PluginStatus
		m.Report(&version)
		i.PluginFailure = registry.PluginFailure{Kind: f.Kind, Registry: key.Registry, Service: key.Name, Plugin: version.Plugin, SHA256: m.SHA256}
	}
	i.At, i.Count, i.last = now, i.Count+1, f
	s.incidents = slices.Insert(s.incidents[:min(len(s.incidents), mostIncidents-1)], 0, i)
}

// reportIncidents writes the last failures into a status.
func (s *Stats) reportIncidents(to *registry.PluginStatus) {
	s.mu.Lock()
	incidents, last := slices.Clone(s.incidents), s.last
	s.mu.Unlock()
	for _, i := range incidents {
		i.At, i.Error = i.At.UTC(), i.last.Reason()
		to.RecentFailures = append(to.RecentFailures, i.PluginFailure)
	}
	if len(incidents) == 0 {
		if last != nil {
			to.LastFailure = last.Kind + ": " + last.Reason()
		}
		return
	}
	f, service := &to.RecentFailures[0], ""
	if f.Service != "" {
		service = "service " + f.Service + "; "
	}
	to.LastFailure = fmt.Sprintf("%s: %s (%s%s)", f.Kind, f.Error, service, versionOf(f.Plugin, f.SHA256))
}

// Reason returns the text of a failure as one line of bounded length, without its
// kind and without secrets.
func (f *Failure) Reason() string {
	text := strings.TrimPrefix(Printable([]byte(outbound.Redact(f.Error()))), f.Kind+": ")
	return strings.ToValidUTF8(text[:min(len(text), mostTold)], "")
}
