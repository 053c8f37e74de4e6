package registry

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
)

// A Query asks for one name.
type Query struct {
	Registry string // "": resolved through all registries
	// Name may alias a buffer that the caller reuses after Lookup has returned.
	// So the engine copies the name if it keeps it.
	Name       string
	Kind       Kind          // "": any
	MaxAge     time.Duration // the greatest age of an answer; < 0: any age
	OnlyCached bool          // return ErrNotCached instead of asking a registry
	OnlyMemory bool          // with OnlyCached: a mirror does not wait for its disk either
	Private    bool          // the name stands for a credential that the context carries; no other lookup fetches such a name, and no other node gets its record
	Aside      bool          // the lookup is one of many for one request, and is not counted
	Inspect    bool          // with OnlyCached and Aside: an operator looks at the entry, which is no use of it
	Tentative  bool          // the caller will look up again unless the answer is fresh or an absence, and only such an answer is counted
	Unfrozen   bool          // the answer is the registry's, also during a [Freeze]
	Timeout    time.Duration // for all fetches of this lookup together; 0: only ctx bounds them
	Select     Select
	Reads      *Reads // what the caller may read; a registry is not asked for anything else
	Attrs      Attrs  // of the request; they name the client whose share of a registry's rate the lookup uses; nil: the node's own share
}

// A Select narrows a record to the instances a caller wants. The zero value
// selects as [DefaultSelect] does.
type Select struct {
	Health  Health   // the worst health that is kept: passing or warning; HealthMaintenance keeps all
	Tags    []string // all must match
	Version string   // exact; "latest" is the record's latest
	Zone    string
	Port    string // the endpoint with this name becomes the main one; instances without it are left out
	Expr    Expr   // nil: none

	// LaterTags must all match too, in any case. [Select.Apply] ignores them, because the frontend
	// applies them to what the filters leave. A trial of plugins does the same.
	LaterTags []string
}

// HasLaterTags reports whether an instance has all of [Select.LaterTags].
func (s *Select) HasLaterTags(in *Instance) bool {
	for _, want := range s.LaterTags {
		if !slices.ContainsFunc(in.Tags, func(tag string) bool { return strings.EqualFold(tag, want) }) {
			return false
		}
	}
	return true
}

// DefaultSelect keeps the instances that can serve traffic: those with health
// passing or unknown.
var DefaultSelect = Select{Health: HealthPassing}

// An Expr is a compiled filter expression over instances.
type Expr interface {
	// Match reports whether the expression holds for instance i of rec.
	Match(rec *Record, i int) bool
	// Text returns the expression as written.
	Text() string
}

// Within reports whether h is not worse than worst. If worst is passing, it
// accepts passing and unknown; if it is warning, also warning; anything above
// accepts every health.
func (h Health) Within(worst Health) bool {
	switch h {
	case HealthUnknown, HealthPassing:
		return true
	case HealthWarning:
		return worst >= HealthWarning
	}
	return worst > HealthWarning
}

// A Selection says which instances of a record an answer holds, in order.
// Its zero value is ready to use and may be reused.
type Selection struct {
	All   bool    // all instances in the record's order; Picks is then empty
	Picks []int32 // positions in Record.Instances
	Port  string  // name of the endpoint that becomes the main one; "": the record's main endpoint

	// Unsteady is set by a filter whose verdict may change although the record and the
	// request do not. Those who wait for a change ask such a filter again.
	Unsteady bool

	// Reweighted is set by a filter that gives instances other weights or priorities, to the
	// result of [Record.Reweighted]. That copy then takes the record's place in the [Result],
	// for later filters and for the answer, and the field is nil again.
	Reweighted *Record
}

// Apply fills sel with the instances of rec that s keeps. It allocates only to
// grow Picks.
func (s *Select) Apply(rec *Record, sel *Selection) {
	sel.Picks, sel.Port, sel.All, sel.Unsteady, sel.Reweighted = sel.Picks[:0], s.Port, false, false, nil
	if s.plain() && (rec.servable || s.Health > HealthWarning) {
		sel.All = true
		return
	}
	version := s.Version
	if version == LabelLatest {
		version = cmp.Or(rec.Latest(), LabelLatest) // without a latest version nothing may match, and an empty string would match everything
	}
	for i := range rec.Instances {
		if s.keeps(rec, i, version) {
			sel.Picks = append(sel.Picks, int32(i))
		}
	}
	if len(sel.Picks) == len(rec.Instances) && s.Port == "" {
		sel.All, sel.Picks = true, sel.Picks[:0]
	}
}

// plain reports whether s selects by health alone.
func (s *Select) plain() bool {
	return len(s.Tags) == 0 && s.Version == "" && s.Zone == "" && s.Port == "" && s.Expr == nil
}

func (s *Select) keeps(rec *Record, i int, version string) bool {
	in := &rec.Instances[i]
	if !in.Health.Within(s.Health) ||
		version != "" && in.Version != version ||
		s.Zone != "" && in.Zone != s.Zone ||
		s.Port != "" && in.Endpoint(s.Port) < 0 {
		return false
	}
	for _, tag := range s.Tags {
		if !slices.Contains(in.Tags, tag) {
			return false
		}
	}
	return s.Expr == nil || s.Expr.Match(rec, i)
}

// Len returns how many instances of rec are selected.
func (sel *Selection) Len(rec *Record) int {
	if sel.All {
		return len(rec.Instances)
	}
	return len(sel.Picks)
}

// Expand replaces All by explicit picks, so that a filter can drop or reorder
// them.
func (sel *Selection) Expand(rec *Record) {
	if !sel.All {
		return
	}
	sel.All, sel.Picks = false, sel.Picks[:0]
	for i := range rec.Instances {
		sel.Picks = append(sel.Picks, int32(i))
	}
}

// DropStandbys narrows the selection for a form of answer that has no priorities, whose
// clients would spread their calls over all instances. It drops the instances whose
// priority comes after the best one that can take traffic, as RFC 2782 asks. An instance
// that warns counts only if none passes. It allocates only to grow Picks.
func (sel *Selection) DropStandbys(rec *Record) {
	if !rec.ranked {
		return
	}
	sel.Expand(rec)
	for _, worst := range [...]Health{HealthPassing, HealthWarning} {
		best, found := uint16(math.MaxUint16), false
		for _, i := range sel.Picks {
			if in := &rec.Instances[i]; in.Health.Within(worst) && in.Weight > 0 {
				best, found = min(best, in.Priority), true
			}
		}
		if found {
			sel.Picks = slices.DeleteFunc(sel.Picks, func(i int32) bool { return rec.Instances[i].Priority > best })
			return
		}
	}
}

// Tag returns a hash of the selected content, for ETags. It is equal on all
// nodes.
func (sel *Selection) Tag(rec *Record) uint64 {
	if sel.All && sel.Port == "" {
		return rec.hash
	}
	h := rec.hash ^ 0x9e3779b97f4a7c15
	mix := func(v uint64) { h = (h ^ v) * 0x100000001b3; h ^= h >> 29 }
	for i := range len(sel.Port) {
		mix(uint64(sel.Port[i]))
	}
	mix(uint64(len(sel.Port))<<1 | boolBit(sel.All))
	for _, p := range sel.Picks {
		mix(uint64(p) + 1)
	}
	return h
}

func boolBit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
