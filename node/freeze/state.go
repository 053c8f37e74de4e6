package freeze

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

// A state has the freezes that are in force, and what has been taken out of them. In this form they travel and are stored.
type state struct {
	freezes map[uint64]registry.Freeze
	ends    map[registry.Selector]end

	upto   cursor // in the journal of the node that has sent it
	isPart bool   // it has only what has changed since the cursor that was asked for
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

// endsFreeze reports whether an end with a selector leaves nothing of a freeze.
func (e end) endsFreeze(of registry.Selector, f *registry.Freeze) bool {
	if isAutomatic(f.By) && of == automaticOf(f.Registry) {
		return f.ID < e.Command
	}
	return contains(of, f.FreezeScope) && (f.ID < e.Command || e.takesOut(f, f.At.UnixMilli()))
}

// with returns the end that does what both do.
func (e end) with(other end) end {
	return end{max(e.Command, other.Command), max(e.Thawed, other.Thawed), max(e.Purged, other.Purged), max(e.Keep, other.Keep)}
}

// ofPurges returns the part of an end that hard invalidations have made.
func (e end) ofPurges() end {
	if e.Purged == 0 {
		return end{}
	}
	return end{Purged: e.Purged, Keep: e.Keep}
}

func newState() state {
	return state{freezes: map[uint64]registry.Freeze{}, ends: map[registry.Selector]end{}}
}

func (s state) addEnd(of registry.Selector, e end) { s.ends[of] = s.ends[of].with(e) }

// automaticBy begins the author of each freeze that a member makes by itself. Disks and nodes of 0.9 know such a freeze by nothing else.
const automaticBy = "history.freeze_on_collapse of "

func isAutomatic(by string) bool { return strings.HasPrefix(by, automaticBy) }

// automaticOf returns the selector of a registry's automatic commands. It contains no scope, so they end no operator's freeze.
func automaticOf(registryName string) registry.Selector {
	return registry.Selector{Key: registry.Key{Registry: registryName}, Tag: automaticTag}
}

const automaticTag = "/automatic"

// labelOf returns the name and the tags that the selector of an end must cover to end a freeze.
func labelOf(f *registry.Freeze) (name string, tags []string) {
	if isAutomatic(f.By) {
		tags = []string{automaticTag}
	}
	return cmp.Or(f.Service, f.Prefix), tags
}

// commandKept is how long the end of a command is kept, which is longer than any earlier freeze lasts.
const commandKept = registry.LongestFreeze + time.Hour

// commandOf returns the state that has only a command: the freeze f or, if that is nil, the end of those in the scope of r.
func commandOf(id uint64, r *registry.FreezeRequest, f *registry.Freeze) state {
	s := newState()
	e := end{Command: id, Keep: timeOf(id).Add(commandKept).UnixMilli()}
	switch {
	case f != nil:
		s.freezes[id] = *f
	case !isAutomatic(r.By):
		e.Thawed = id
	}
	s.addEnd(selectorOf(r), e)
	return s
}

// selectorOf returns the selector of a command's end.
func selectorOf(r *registry.FreezeRequest) registry.Selector {
	if isAutomatic(r.By) {
		return automaticOf(r.Registry)
	}
	return r.Selector()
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

// inOrder returns the freezes, the uppermost first.
func (s state) inOrder() []registry.Freeze {
	return slices.SortedFunc(maps.Values(s.freezes), upperFirst)
}

// upperFirst orders freezes: those of operators lie over automatic ones, and newer over older ones.
func upperFirst(a, b registry.Freeze) int {
	switch {
	case isAutomatic(a.By) == isAutomatic(b.By):
		return cmp.Compare(b.ID, a.ID)
	case isAutomatic(a.By):
		return 1
	}
	return -1
}

type selectedEnd struct {
	Of registry.Selector `json:"of"`
	end
}

// writtenState is the form of a state on disk and between nodes.
type writtenState struct {
	Freezes []registry.Freeze `json:"freezes,omitempty"`
	Ends    []selectedEnd     `json:"ends,omitempty"`
	Upto    cursor            `json:"upto,omitzero"`
	IsPart  bool              `json:"is_part,omitempty"`
}

func (s state) encode() []byte {
	w := writtenState{Freezes: s.inOrder(), Upto: s.upto, IsPart: s.isPart}
	for of, e := range s.ends {
		w.Ends = append(w.Ends, selectedEnd{of, e})
	}
	text, _ := json.Marshal(w) // its types cannot fail
	return text
}

func parseState(text []byte) (state, error) {
	s, w := newState(), writtenState{}
	if err := json.Unmarshal(text, &w); err != nil {
		return s, fmt.Errorf("the state of the freezes: %w", err)
	}
	s.upto = w.Upto
	s.isPart = w.IsPart
	for _, f := range w.Freezes {
		s.freezes[f.ID] = f
	}
	for _, e := range w.Ends {
		s.addEnd(e.Of, e.end)
	}
	return s, nil
}

// A version stands for a state.
type version struct {
	Digest uint64 `json:"digest"` // the sum of the digests of its freezes and ends
	Newest uint64 `json:"newest"` // the id of its last command
}

func digestOfFreeze(id uint64) uint64 { return xxhash.Sum64(binary.BigEndian.AppendUint64(nil, id)) }

func digestOfEnd(of registry.Selector, e end) uint64 {
	if e == (end{}) {
		return 0
	}
	text, _ := json.Marshal(selectedEnd{of, e}) // its types cannot fail
	return xxhash.Sum64(text)
}
