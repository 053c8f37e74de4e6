package cache

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/upkeep"
	"github.com/edgecache/edgecache/registry"
)

// DefaultWarmRate is the value that a Registry.WarmRate of 0 stands for.
const DefaultWarmRate = 0.9

// A warmSet has the names of a registry that are kept although nobody asks for them.
type warmSet struct {
	names    map[string]bool // of the option warm
	patterns []string        // likewise

	ledger
	urgent    urgentNames
	waiting   waitingNames
	look      signal // the next look at the names is due
	census    atomic.Pointer[census]
	diskTight atomic.Bool // at the last look, there was no disk with room
	round     surveyRound
	fetchedAt atomic.Int64             // the cache time of the sweeper's last fetch
	estimate  atomic.Pointer[estimate] // nil: the last sample has shown no loss
}

func newWarmSet(r *Registry) *warmSet {
	w := &warmSet{names: map[string]bool{}, look: newSignal(),
		ledger: ledger{swung: newSignal(), copies: map[string]keptCopy{}, tries: map[string]upkeep.Tries{}},
		urgent: urgentNames{wake: newSignal(), queued: map[string]bool{}}, waiting: waitingNames{wake: newSignal()}}
	for _, name := range r.Warm {
		if strings.ContainsAny(name, "*?") && r.Source != nil && r.Source.Can().List {
			w.patterns = append(w.patterns, name)
		} else {
			w.names[name] = true
		}
	}
	return w
}

// faults says why an outage may not find all names.
func (w *warmSet) faults() []string {
	if n := w.census.Load(); n != nil {
		return n.faults
	}
	return nil
}

// warms reports whether the operator has asked for names to be kept.
func (u *upstream) warms() bool { return !u.merges() && (u.WarmAll || len(u.Warm) > 0) }

// warmsAtStart reports whether the first load fetches them. A leaf is ready without them, because
// its parent has them.
func (u *upstream) warmsAtStart() bool { return u.warms() && u.heir == nil }

// warmsList reports whether the registry's list says which names those are.
func (u *upstream) warmsList() bool { return u.can.List && (u.WarmAll || len(u.warm.patterns) > 0) }

// sparesAll reports whether the other names of the list are kept too, as spare copies.
func (u *upstream) sparesAll() bool { return u.can.List && u.WarmUpTo > 0 && !u.WarmAll }

// keepsAll reports whether every name of the registry is kept.
func (u *upstream) keepsAll() bool { return u.WarmAll || u.sparesAll() }

// keepsList reports whether the node needs the list to know which names to keep.
func (u *upstream) keepsList() bool { return u.warmsList() || u.sparesAll() }

func (u *upstream) roleOf(name string) upkeep.Role {
	named := u.warm.names[name] || len(u.warm.patterns) > 0 && registry.MatchAny(u.warm.patterns, name)
	switch {
	case !named && !u.keepsAll():
		return upkeep.Unkept
	case u.heir != nil:
		return upkeep.Spare
	case named || u.WarmAll || u.can.Local:
		return upkeep.Pinned
	}
	return upkeep.Spare
}

func (u *upstream) keeps(name string) bool  { return u.roleOf(name) != upkeep.Unkept }
func (u *upstream) spares(name string) bool { return u.roleOf(name) == upkeep.Spare }
func (u *upstream) pins(name string) bool   { return u.roleOf(name) == upkeep.Pinned }

// listed reports whether the option warm or the registry's list has a name, so that no client has invented it.
func (u *upstream) listed(name string) bool {
	s := u.list.newest.Load()
	return u.warm.names[name] || s != nil && s.has(name)
}

// roleOfEntry is roleOf for an entry that has a record or should have one.
func (u *upstream) roleOfEntry(e *entry) upkeep.Role {
	if e.rec == nil && (e.answered() || !u.listed(e.key.Name)) {
		return upkeep.Unkept
	}
	return u.roleOf(e.key.Name)
}

// renews reports whether an entry is kept fresh although nobody asks for it.
func (u *upstream) renews(e *entry) bool { return u.roleOfEntry(e) == upkeep.Pinned }

// warmNames returns the names that are to be kept, as far as they are known.
func (u *upstream) warmNames() []string {
	names := slices.DeleteFunc(slices.Clone(u.Warm), func(name string) bool { return !u.warm.names[name] })
	if s := u.list.newest.Load(); s != nil && u.keepsList() {
		for _, name := range s.names {
			if u.keeps(name) && !u.warm.names[name] {
				names = append(names, name)
			}
		}
	}
	return names
}

// lookSoon has the sweeper look at the names before that is due.
func (u *upstream) lookSoon() { u.warm.look.send() }

// lookEvery returns the pause between two looks at the names that are kept.
func (u *upstream) lookEvery() time.Duration {
	return min(max(u.policy.TTL/2, leastLookPause), time.Minute)
}

// rest returns how long the registry's spare copies rest after their TTL.
func (u *upstream) rest() time.Duration { return upkeep.Rest(u.policy.StaleIfError) }

type warmingKey struct{}

// warming returns a context for fetches that no client wants.
func warming(ctx context.Context) context.Context {
	return context.WithValue(ctx, warmingKey{}, true)
}

func isWarming(ctx context.Context) bool { return ctx.Value(warmingKey{}) != nil }

// withWarmParts gives the parts of each merge the names that the merge is to
// keep, because a merge holds nothing itself.
func withWarmParts(list []Registry) []Registry {
	list = slices.Clone(list)
	for _, m := range list {
		for i := range list {
			if slices.Contains(m.Of, list[i].Name) {
				list[i].warmFor(&m)
			}
		}
	}
	return list
}

func (r *Registry) warmFor(merge *Registry) {
	r.WarmAll = r.WarmAll || merge.WarmAll
	r.Warm = slices.Concat(r.Warm, merge.Warm)
}
