package micro

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/client"
)

const (
	// nodePatience is how long a node may take if another node or the wrapped registry
	// can be asked.
	nodePatience = 2 * time.Second
	// An outage begins when two checks in a row find no node that reports changes. So a
	// move to the next node costs the wrapped registry nothing.
	checkEvery = 500 * time.Millisecond
)

// An answer is what the nodes or the wrapped registry say of a name.
type answer struct {
	*snapshot // has no entries if there is no such service; nil if err is set
	err       error
	age       time.Duration // since the registry confirmed it
	stale     bool          // a newer one may exist; a freeze does not count, because it is meant to hide that one
	unwatched bool          // nobody will report its next change
}

// sources choose between the nodes and the wrapped registry. The nodes come first, and
// what they refuse stays refused.
type sources struct {
	near      *client.Near[document]
	fallback  *fallback       // nil: no registry is wrapped
	atOnce    context.Context // has ended, so that near answers only from memory
	outage    atomic.Bool
	staleList atomic.Bool // the nodes' last list was stale
}

// newSources returns sources that call changed for each name that may have changed, or
// with "" for any. They work until ctx ends.
func newSources(ctx context.Context, near *client.Near[document], wrapped microRegistry, changed func(name string)) *sources {
	atOnce, end := context.WithCancel(context.Background())
	end()
	s := &sources{near: near, atOnce: atOnce}
	near.Notify(changed)
	if wrapped != nil {
		s.fallback = &fallback{wrapped: wrapped, changed: changed, replies: map[string]*reply{}}
		s.outage.Store(!s.connected()) // near has already waited for a node
		go s.monitor(ctx)
	}
	return s
}

func (s *sources) connected() bool { return s.near.Stats().Connected }

func (s *sources) inOutage() bool { return s.outage.Load() && !s.connected() }

// monitor has the wrapped registry watched during each outage of the nodes.
func (s *sources) monitor(ctx context.Context) {
	ticker := time.NewTicker(checkEvery)
	defer ticker.Stop()
	// await reports false if ctx ends before a check finds this state.
	await := func(connected bool, inRow int) bool {
		for found := 0; found < inRow; {
			select {
			case <-ctx.Done():
				return false
			case <-ticker.C:
			}
			if found++; s.connected() != connected {
				found = 0
			}
			if !s.outage.Load() {
				s.fallback.sweep()
			}
		}
		return true
	}
	for s.outage.Load() || await(false, 2) {
		s.outage.Store(true)
		outage, end := context.WithCancel(ctx)
		go s.fallback.follow(outage)
		await(true, 1)
		end()
		s.outage.Store(false)
	}
}

// service returns the best answer for a name.
func (s *sources) service(ctx context.Context, name string) answer {
	if s.fallback == nil {
		return s.fromNodes(ctx, name)
	}
	a := s.fromNodes(s.atOnce, name)
	if !a.stale && !isUnanswered(a.err) || ctx.Err() != nil {
		return s.orNewer(a, name)
	}
	if !s.inOutage() {
		limited, cancel := context.WithTimeout(ctx, nodePatience)
		defer cancel()
		if a = s.fromNodes(limited, name); !isUnanswered(a.err) {
			return s.orNewer(a, name)
		}
	}
	direct := s.fallback.service(ctx, name, a.err == nil)
	switch {
	case a.err == nil && (direct.err != nil || direct.stale && a.age < direct.age):
		return a
	case direct.err == nil:
		return direct
	case errors.Is(a.err, context.Canceled), errors.Is(a.err, context.DeadlineExceeded):
		a = s.fromNodes(ctx, name) // a slow node is better than none
	}
	if isUnanswered(a.err) {
		a.err = fmt.Errorf("%w; the wrapped registry: %w", a.err, direct.err)
	}
	return a
}

// orNewer keeps a stale answer of the nodes from undoing what the wrapped registry has
// said since.
func (s *sources) orNewer(a answer, name string) answer {
	if !a.stale && !isUnanswered(a.err) {
		return a
	}
	if last, ok := s.fallback.last(name); ok && (a.err != nil || last.age < a.age) {
		return last
	}
	return a
}

func (s *sources) fromNodes(ctx context.Context, name string) answer {
	d, fresh, err := s.near.Get(ctx, name)
	if err != nil {
		p, _ := errors.AsType[*client.Problem](err)
		switch {
		case p != nil && p.Kind() == "not-found", name == "":
			d.snapshot = &snapshot{name: name}
		case p != nil && p.Kind() == "no-document":
			return answer{err: fmt.Errorf("%s has no document, so the node needs `documents: true`, or %w", name, errForeign)}
		default:
			return answer{err: err}
		}
	}
	return answer{snapshot: d.only(name), age: fresh.Age, stale: fresh.Stale && !fresh.Frozen}
}

// list returns the names from the nodes, or from the wrapped registry if the nodes have
// no current list. complete is false if names may be missing.
func (s *sources) list(ctx context.Context, first bool, fromNodes func() (nodeList, error)) (names []string, complete bool, err error) {
	if s.inOutage() {
		if names, err := s.fallback.list(ctx, true); err == nil {
			return names, true, nil
		}
	}
	l, err := fromNodes()
	// A node that answers with a stale list loads a new one, so once is no sign of a failure.
	staysStale := s.staleList.Swap(l.stale) || first
	if s.fallback == nil || !isUnanswered(err) && !(l.stale && staysStale) {
		return l.names, l.complete, err
	}
	names, failure := s.fallback.list(ctx, err == nil || !first)
	switch {
	case failure == nil:
		return names, true, nil
	case err != nil:
		err = fmt.Errorf("%w; the wrapped registry: %w", err, failure)
	}
	return l.names, false, err
}

// outdate notes that the wrapped registry may have another answer for a name by now.
func (s *sources) outdate(name string) {
	if s.fallback != nil {
		s.fallback.outdate(name)
	}
}

// isUnanswered reports whether an error is a failure of the nodes, and not their verdict.
// A filter that must not be skipped refuses when it fails.
func isUnanswered(err error) bool {
	if err == nil || isHidden(err) {
		return false
	}
	p, ok := errors.AsType[*client.Problem](err)
	return !ok || p.Status == http.StatusTooManyRequests || p.Status >= http.StatusInternalServerError && p.Kind() != "filter-failed"
}

// isHidden reports whether an error says that a name is none of this program's
// services, rather than that something has failed.
func isHidden(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && (p.Kind() == "denied" || p.Kind() == "forbidden") || errors.Is(err, errForeign)
}
