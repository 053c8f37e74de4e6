package http

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// A filterSet is one generation of the filters. A change of a filter changes
// answers although no record does. So it raises their index, and all who wait look
// again.
type filterSet struct {
	number   int
	filters  []filterState
	changes  []filterChange // the newest first
	raised   registry.Owner // keeps with a record its copy under the raised index
	replaced chan struct{}  // closed when there is a newer generation

	verdicts registry.Owner // keeps with a record its unsteady verdicts
	unsteady atomic.Bool    // there has been such a verdict
	moves    atomic.Uint64  // how often one has changed
}

// A filterState has what decides the verdicts of a filter.
type filterState struct {
	name                 string
	generation           int // of its module and configuration
	registries, services []string
	failClosed, private  bool
}

// A filterChange says when a filter for some names changed last.
type filterChange struct {
	registries, services []string
	index                uint64
}

// mostChanges bounds the changes that a lookup looks through. Beyond it, the newest
// one counts for all names.
const mostChanges = 32

// contentBits are the bits of an index that are a hash of the content, see
// [registry.Clock].
const contentBits = 1<<12 - 1

// FiltersChanged must be called after the filters may have changed. If they have,
// watches send their services again, and blocking requests for the names that these
// filters cover return with a higher index.
func (s *Server) FiltersChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reader.renewFilters(false)
}

// renewFilters begins a new generation if the filters differ from the present one.
// rezoned says that clients may be in other zones now.
func (r reader) renewFilters(rezoned bool) {
	old := r.filterSet.Load()
	next := &filterSet{number: old.number + 1, filters: statesOf(r.filters()), changes: old.changes, replaced: make(chan struct{})}
	var changed []filterState
	for _, pair := range [][2][]filterState{{old.filters, next.filters}, {next.filters, old.filters}} {
		for i, f := range pair[0] {
			if i >= len(pair[1]) || !f.equal(&pair[1][i]) || rezoned && f.private {
				changed = append(changed, f)
			}
		}
	}
	if len(changed) == 0 {
		return
	}
	index := r.control.NextIndex()
	for _, f := range changed {
		next.note(filterChange{f.registries, f.services, index})
	}
	r.filterSet.Store(next)
	old.raised.Retire()
	old.verdicts.Retire()
	close(old.replaced)
}

func statesOf(filters []registry.NamedFilter) []filterState {
	states := make([]filterState, len(filters))
	for i, f := range filters {
		states[i] = filterState{name: f.Name, generation: f.Generation, registries: f.Registries, services: f.Services, failClosed: f.FailClosed, private: f.Private}
	}
	return states
}

func (f *filterState) equal(g *filterState) bool {
	return f.name == g.name && f.generation == g.generation && f.failClosed == g.failClosed &&
		slices.Equal(f.registries, g.registries) && slices.Equal(f.services, g.services)
}

// note adds a change in place of earlier ones for the same names.
func (fs *filterSet) note(c filterChange) {
	changes := []filterChange{c}
	for _, old := range fs.changes {
		if !slices.Equal(old.registries, c.registries) || !slices.Equal(old.services, c.services) {
			changes = append(changes, old)
		}
	}
	if fs.changes = changes; len(changes) > mostChanges {
		fs.changes = []filterChange{{index: c.index}}
	}
}

// raise gives an answer the index of the last change of its filters, if the record
// is older than that. The index is a part of the record's JSON, so the answer gets a
// copy, which shares the content.
func (fs *filterSet) raise(a *registry.Answer) {
	rec := a.Record
	for i := range fs.changes {
		c := &fs.changes[i]
		if rec == nil || a.Index >= c.index {
			return
		}
		if !registry.MatchAny(c.registries, rec.Key.Registry) || !registry.MatchAnyPath(c.services, rec.Key.Name) {
			continue
		}
		a.Index = c.index | a.Index&contentBits
		kept := rec.Derived(&fs.raised)
		if kept == nil {
			kept = rec.Derive(&fs.raised, rec.WithIndex(a.Index))
		}
		a.Record = kept.(*registry.Record)
		return
	}
}

// FiltersIndex implements [face.Call].
func (c *call) FiltersIndex() uint64 { return c.port.server.reader.filterSet.Load().index() }

func (fs *filterSet) index() uint64 {
	if len(fs.changes) > 0 {
		return fs.changes[0].index
	}
	return 0
}

// outdated reports whether there is a newer generation.
func (fs *filterSet) outdated() bool {
	select {
	case <-fs.replaced:
		return true
	default:
		return false
	}
}

// An idSuffix ends the ids of a watch's events. It stands for the filters and the
// rules that chose the events. A client that resumes under others has to hear all again.
type idSuffix string

func (fs *filterSet) suffix(may *registry.Reads) idSuffix {
	if fs.number == 0 && may == nil {
		return ""
	}
	h := fnv.New64a()
	fmt.Fprintln(h, fs.number, may)
	return idSuffix("-" + strconv.FormatUint(h.Sum64(), 16))
}

// id returns the id for a subscription's token.
func (s idSuffix) id(token string) string { return token + string(s) }

// token returns the token in an id, or "" if the watch cannot resume from it.
func (s idSuffix) token(id string) string {
	if token, ok := strings.CutSuffix(id, string(s)); ok {
		return token
	}
	return ""
}
