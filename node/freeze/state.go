package freeze

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

// A state has the freezes that are in force, and what has been taken out of them.
type state struct {
	freezes map[uint64]registry.Freeze
	ends    map[registry.Selector]end
}

// An end is what commands and hard invalidations with one selector have done to earlier freezes. Times are in Unix ms.
type end struct {
	Command uint64 `json:"command,omitempty"` // it ends the freezes with a lower id that lie within the selector
	Thawed  uint64 `json:"thawed,omitempty"`  // it takes the selector's records out of wider freezes with a lower id
	Purged  int64  `json:"purged,omitempty"`  // and those that were confirmed up to this time
	Keep    int64  `json:"keep"`              // after this time, no such freeze is left
}

func (e end) takesOut(f *registry.Freeze, confirmed int64) bool {
	return f.ID < e.Thawed || confirmed <= e.Purged
}

func newState() state { return state{map[uint64]registry.Freeze{}, map[registry.Selector]end{}} }

func (s state) clone() state { return state{maps.Clone(s.freezes), maps.Clone(s.ends)} }

func (s state) addEnd(of registry.Selector, e end) {
	old := s.ends[of]
	s.ends[of] = end{max(old.Command, e.Command), max(old.Thawed, e.Thawed), max(old.Purged, e.Purged), max(old.Keep, e.Keep)}
}

// merge gives the same result in any order, and for any repetition.
func (s state) merge(other state) {
	maps.Copy(s.freezes, other.freezes)
	for of, e := range other.ends {
		s.addEnd(of, e)
	}
}

// prune removes the freezes that are over or have no name left, and the ends that nothing needs.
func (s state) prune(now time.Time) {
	maps.DeleteFunc(s.ends, func(_ registry.Selector, e end) bool { return e.Keep <= now.UnixMilli() })
	maps.DeleteFunc(s.freezes, func(_ uint64, f registry.Freeze) bool {
		for of, e := range s.ends {
			isOwn := isAutomatic(f.By) && of == automaticOf(f.Registry)
			if isOwn && f.ID < e.Command || contains(of, f.FreezeScope) && (f.ID < e.Command || e.takesOut(&f, f.At.UnixMilli())) {
				return true
			}
		}
		return !f.Until.After(now)
	})
}

// automaticBy begins the author of each freeze that a member makes by itself. Disks and nodes of 0.9 know such a freeze by nothing else.
const automaticBy = "history.freeze_on_collapse of "

func isAutomatic(by string) bool { return strings.HasPrefix(by, automaticBy) }

// automaticOf returns the selector of a registry's automatic commands. It contains no scope, so they end no operator's freeze.
func automaticOf(registryName string) registry.Selector {
	return registry.Selector{Key: registry.Key{Registry: registryName}, Tag: "/automatic"}
}

// addCommand adds a command: the freeze f or, if that is nil, the end of those in the scope of r.
func (s state) addCommand(id uint64, r *registry.FreezeRequest, f *registry.Freeze, keep time.Time) {
	of, e := r.Selector(), end{Command: id, Keep: keep.UnixMilli()}
	switch {
	case f != nil:
		s.freezes[id] = *f
	case !isAutomatic(r.By):
		e.Thawed = id
	}
	if isAutomatic(r.By) {
		of = automaticOf(r.Registry)
	}
	s.addEnd(of, e)
}

// lastFor returns the id of the last command for a whole registry.
func (s state) lastFor(registryName string) uint64 {
	return max(s.ends[registry.Selector{Key: registry.Key{Registry: registryName}}].Command, s.ends[automaticOf(registryName)].Command)
}

// changesTo returns a prefix in lower case of all names that next may freeze otherwise.
func (s state) changesTo(next state) (prefix string) {
	changed := slices.Collect(differing(s.ends, next.ends))
	for id := range differing(s.freezes, next.freezes) {
		changed = append(changed, cmp.Or(s.freezes[id].FreezeScope, next.freezes[id].FreezeScope).Selector())
	}
	for i, of := range changed {
		name := strings.ToLower(cmp.Or(of.Key.Name, of.Prefix))
		if i == 0 {
			prefix = name
		}
		for !strings.HasPrefix(name, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return prefix
}

// differing yields each key that has another value in b than in a, or is only in one of them.
func differing[K, V comparable](a, b map[K]V) iter.Seq[K] {
	return func(yield func(K) bool) {
		for key, value := range a {
			if other, ok := b[key]; (!ok || other != value) && !yield(key) {
				return
			}
		}
		for key := range b {
			if _, ok := a[key]; !ok && !yield(key) {
				return
			}
		}
	}
}

// contains reports whether a selector certainly covers all names of a scope.
func contains(s registry.Selector, scope registry.FreezeScope) bool {
	if s.Tag != "" || s.ByKey() && scope.Service == "" {
		return false
	}
	return s.Covers(registry.Key{Registry: scope.Registry, Name: cmp.Or(scope.Service, scope.Prefix)}, nil)
}

// newest returns the id of the last command.
func (s state) newest() (id uint64) {
	for _, e := range s.ends {
		id = max(id, e.Command)
	}
	return id
}

// has reports whether a command is part of the state. It does not know one that a later command has replaced.
func (s state) has(command uint64) bool {
	for _, e := range s.ends {
		if e.Command == command {
			return true
		}
	}
	return false
}

// inOrder returns the freezes, the uppermost first: those of operators lie over automatic ones, and newer over older ones.
func (s state) inOrder() []registry.Freeze {
	return slices.SortedFunc(maps.Values(s.freezes), func(a, b registry.Freeze) int {
		switch {
		case isAutomatic(a.By) == isAutomatic(b.By):
			return cmp.Compare(b.ID, a.ID)
		case isAutomatic(a.By):
			return 1
		}
		return -1
	})
}

// An endIndex finds the ends that may cover a name. Its key is the name in lower case, and "" for wide selectors.
type endIndex map[string][]selectedEnd

type selectedEnd struct {
	Of registry.Selector `json:"of"`
	end
}

func (x endIndex) add(e selectedEnd) {
	name := strings.ToLower(e.Of.Key.Name)
	x[name] = append(x[name], e)
}

func (s state) index() endIndex {
	x := endIndex{}
	for of, e := range s.ends {
		x.add(selectedEnd{of, e})
	}
	return x
}

// find returns an end that takes a record out of a freeze, or nil.
func (x endIndex) find(c Cache, f *registry.Freeze, e *registry.Entry) *selectedEnd {
	for _, name := range [...]string{strings.ToLower(e.Name), ""} {
		for i := range x[name] {
			if end := &x[name][i]; end.takesOut(f, e.Verified) && c.Covers(end.Of, e.Record) {
				return end
			}
		}
	}
	return nil
}

// writtenState is the form of a state on disk and between nodes.
type writtenState struct {
	Freezes []registry.Freeze `json:"freezes,omitempty"`
	Ends    []selectedEnd     `json:"ends,omitempty"`
}

// encode gives equal states the same bytes.
func (s state) encode() []byte {
	w := writtenState{Freezes: s.inOrder()}
	for of, e := range s.ends {
		w.Ends = append(w.Ends, selectedEnd{of, e})
	}
	slices.SortFunc(w.Ends, func(a, b selectedEnd) int {
		x, y := &a.Of, &b.Of
		return cmp.Or(cmp.Compare(x.Key.Registry, y.Key.Registry), cmp.Compare(x.Key.Name, y.Key.Name), cmp.Compare(x.Prefix, y.Prefix), cmp.Compare(x.Tag, y.Tag))
	})
	text, _ := json.Marshal(w) // its types cannot fail
	return text
}

func parseState(text []byte) (state, error) {
	s, w := newState(), writtenState{}
	if err := json.Unmarshal(text, &w); err != nil {
		return s, fmt.Errorf("the state of the freezes: %w", err)
	}
	for _, f := range w.Freezes {
		s.freezes[f.ID] = f
	}
	for _, e := range w.Ends {
		s.addEnd(e.Of, e.end)
	}
	return s, nil
}

// A version is an encoded state.
type version struct {
	text   []byte
	Digest uint64 `json:"digest"`
	Newest uint64 `json:"newest"` // see [state.newest]
}

func (s state) version() version {
	text := s.encode()
	return version{text, xxhash.Sum64(text), s.newest()}
}
