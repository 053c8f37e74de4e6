package guest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	mostIncidents = 20               // in the status of a plugin
	mostAlike     = 5                // of these for one kind, service and version, so that texts which always differ do not displace all others
	mostLogged    = 20               // services that the log names within logSpan
	logSpan       = 10 * time.Minute // after this time, the log repeats a failure that goes on
	failingFor    = time.Minute      // a plugin counts as failing for so long after a failure of its own
	mostTold      = 1 << 10          // the greatest length of a failure's text in the status, in bytes
)

// An incident is all failures of one kind and gist that a version has had for one service.
type incident struct {
	registry.PluginFailure
	gist string   // see [Failure.gist]
	last *Failure // its text is made only when somebody asks, because a failure may recur in each request
}

// incidental matches the numbers that change while the cause stays, such as ports, addresses and
// times. Short ones, such as a status or a line, tell causes apart.
var incidental = regexp.MustCompile(`0x[0-9a-f]+|\d+\.\d+|\d{4,}`)

// gist returns what two failures with the same cause have in common. It may have secrets.
func (f *Failure) gist() string {
	text := f.Error()
	return incidental.ReplaceAllLiteralString(text[:min(len(text), mostTold)], "#")
}

// A FailureLog has what one version of a plugin has reported of its failures. The
// zero value is ready to use.
type FailureLog struct {
	blamed atomic.Pointer[time.Time] // when the version last failed by its own fault

	failed, own atomic.Uint64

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
	p.Stats.history().remember(p.Module, f, key, now)
	if p.failures.Allow() {
		p.Tell(registry.PluginLine{Kind: "failure", Service: key.Name, Text: f.Kind + ": " + f.Reason()})
	}
	l.failed.Add(1)
	if own {
		l.own.Add(1)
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

// Counts returns the counts of the version, which has made so many calls.
func (l *FailureLog) Counts(calls uint64) registry.PluginCounts {
	own := l.own.Load() // first, so that it never exceeds the other
	return registry.PluginCounts{Calls: calls, Failed: l.failed.Load(), Own: own}
}

// Version names a module for people: by its manifest, and the beginning of its hash.
func (m *Module) Version() string {
	var s registry.PluginStatus
	m.Report(&s)
	return versionOf(s.Plugin, s.SHA256)
}

// VersionOf is [Module.Version] for the module of a status.
func VersionOf(s *registry.PluginStatus) string { return versionOf(s.Plugin, s.SHA256) }

func versionOf(plugin, sha256 string) string { return fmt.Sprintf("%s, sha256 %.12s", plugin, sha256) }

// remember makes a failure the newest incident.
func (h *History) remember(m *Module, f *Failure, key registry.Key, now time.Time) {
	gist := f.gist()
	h.mu.Lock()
	defer h.mu.Unlock()
	isAlike := func(i incident) bool {
		return i.Kind == f.Kind && i.Service == key.Name && i.Registry == key.Registry && i.SHA256 == m.SHA256
	}
	at := slices.IndexFunc(h.incidents, func(i incident) bool { return isAlike(i) && i.gist == gist })
	var i incident
	if at >= 0 {
		i = h.incidents[at]
		h.incidents = slices.Delete(h.incidents, at, at+1)
		if r := i.last.replay; r != nil && r.Err == nil && (f.replay == nil || f.replay.Err != nil) {
			f = f.With(r) // an earlier call that has failed alike is better than none
		}
	} else {
		alike := 1
		h.incidents = slices.DeleteFunc(h.incidents, func(i incident) bool {
			if !isAlike(i) {
				return false
			}
			alike++
			return alike > mostAlike
		})
		var version registry.PluginStatus
		m.Report(&version)
		i.PluginFailure = registry.PluginFailure{Kind: f.Kind, Registry: key.Registry, Service: key.Name, Plugin: version.Plugin, SHA256: m.SHA256}
	}
	i.At, i.Count, i.gist, i.last = now, i.Count+1, gist, f
	h.incidents = slices.Insert(h.incidents[:min(len(h.incidents), mostIncidents-1)], 0, i)
	h.trimReplaysLocked()
}

// reportIncidents writes the last failures into a status.
func (s *Stats) reportIncidents(to *registry.PluginStatus) {
	incidents := s.history().recent()
	s.mu.Lock()
	last := s.last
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
