package simulation

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A freezeModel knows what the operator's commands may have frozen, and holds answers to these rules:
//
//   - All nodes that do not call themselves unsynced follow one outcome: the same names are frozen, with the versions
//     of their freezes. A confirmed command leaves one outcome. After one that was not confirmed, the whole of it
//     holds or none, and two that overlap have one order.
//   - A frozen answer is stale, and not younger than its freeze's minute.
//   - A node that is not synced keeps the outcome that it has followed, or has a later one, also after a crash, and on the
//     leaf whichever parent it has.
//   - A name that is not frozen has the source's version, once all faults have ended.
//   - When a name is frozen, thawed or changed, its index on a running node rises.
type freezeModel struct {
	outcomes []outcome // those that are still possible
	seen     map[processName]served
}

// An outcome has the freezes, the newest first.
type outcome []command

// frozen returns how a name is frozen now.
func (o outcome) frozen(name string) (frozenVersion, bool) {
	for _, c := range o {
		if f, ok := c.frozen[name]; ok && time.Now().Before(f.until) {
			return f, true
		}
	}
	return frozenVersion{}, false
}

type frozenVersion struct {
	version   int
	at, until time.Time
}

func (f frozenVersion) String() string {
	return fmt.Sprint(f.version, " until ", f.until.Format(time.TimeOnly))
}

type processName struct {
	process *process
	name    string
}

// served is what the rules need of an answer.
type served struct {
	version            int
	index              uint64
	age                time.Duration
	isFrozen, isStale  bool
	isUnsynced, failed bool
}

func (a served) String() string {
	return fmt.Sprintf("version %d (frozen %v, unsynced %v, failed %v, age %s, index %d)", a.version, a.isFrozen, a.isUnsynced, a.failed, a.age, a.index)
}

func servedOf(a *registry.Answer, failed bool) served {
	return served{versionOf(a.Record), a.Index, a.Age, a.Details&registry.DetailFrozen != 0, a.Stale, a.Details&registry.DetailUnsynced != 0, failed}
}

// A command replaces the freezes within its scope. If it freezes nothing, it also takes its scope out of wider ones.
type command struct {
	scope  []string
	frozen map[string]frozenVersion
}

func (c command) after(o outcome) outcome {
	next := outcome{c}
	for _, earlier := range o {
		if !slices.ContainsFunc(earlier.scope, func(name string) bool { return !slices.Contains(c.scope, name) }) {
			continue
		}
		earlier.frozen = maps.Clone(earlier.frozen)
		maps.DeleteFunc(earlier.frozen, func(name string, _ frozenVersion) bool { return len(c.frozen) == 0 && slices.Contains(c.scope, name) })
		next = append(next, earlier)
	}
	return next
}

// ran notes commands that have run at the same time. Each that is not confirmed may be lost.
func (m *freezeModel) ran(commands []command, confirmed []bool) {
	var next []outcome
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		possible := m.outcomes
		for _, i := range order {
			if i >= len(commands) {
				continue
			}
			var further []outcome
			for _, o := range possible {
				if further = append(further, commands[i].after(o)); !confirmed[i] {
					further = append(further, o)
				}
			}
			possible = further
		}
		next = append(next, possible...)
	}
	m.outcomes = slices.CompactFunc(next, func(a, b outcome) bool { return reflect.DeepEqual(a, b) })
}

// nearAnEnd reports whether a freeze ends by itself so close to now that lookups may get either answer.
func (m *freezeModel) nearAnEnd() bool {
	return slices.ContainsFunc(slices.Concat(m.outcomes...), func(c command) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(c.frozen)), func(f frozenVersion) bool { return time.Until(f.until).Abs() < nearEnd })
	})
}

// nearEnd is longer than a command and a round of lookups take.
const nearEnd = 20 * time.Second

// follow keeps the outcomes that an answer fits, and returns what is wrong with it if there are none.
func (m *freezeModel) follow(name string, a served) (wrong string) {
	fitting := slices.DeleteFunc(slices.Clone(m.outcomes), func(o outcome) bool {
		f, isFrozen := o.frozen(name)
		return isFrozen != a.isFrozen || isFrozen && (a.version != f.version || !a.isStale || a.age < time.Since(f.at)-nearEnd)
	})
	if len(fitting) == 0 {
		return fmt.Sprintf("it fits none of the outcomes %v", m.outcomes)
	}
	m.outcomes = fitting
	return ""
}

// rises returns what is wrong with the index of an answer.
func (m *freezeModel) rises(p *process, name string, a served) (wrong string) {
	before, ok := m.seen[processName{p, name}]
	if a.failed || a.version == absent {
		return ""
	}
	m.seen[processName{p, name}] = a
	if ok && (a.isFrozen || before.isFrozen) && a.version != before.version && a.index <= before.index {
		return fmt.Sprintf("its index is not above that of %s", before)
	}
	return ""
}
