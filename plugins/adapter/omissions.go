package adapter

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/model/omitted"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// omissions are the records that the host leaves out of a generation's polls, streams or
// lists, because their names are unusable or taken. Such a record costs only itself. But if
// nothing else is left, the registry's format has probably changed, so the call fails and the
// cache keeps what it has.
type omissions struct {
	mu                 sync.Mutex // protects the fields below
	set                omitted.Set
	nameless, repeated error // the first of each kind in set, or nil
}

var errRepeated = errors.New("only the last is served; one record with all instances expected")

// LeftOut returns how many records have no usable name or that of another. first has a line for each of these kinds.
func (a *Adapter) LeftOut() (records int, first error) { return a.current.Load().leftOut() }

func (g *generation) leftOut() (records int, first error) {
	g.omissions.mu.Lock()
	defer g.omissions.mu.Unlock()
	return g.omissions.set.Len(), errors.Join(g.omissions.nameless, g.omissions.repeated)
}

// changeOmissions makes a change, and logs when the first omission of a kind comes, or the last of all goes.
func (g *generation) changeOmissions(change func(*omitted.Set)) {
	g.omissions.mu.Lock()
	defer g.omissions.mu.Unlock()
	s := &g.omissions.set
	before := s.Len()
	change(s)
	note := func(first *error, repeated bool) {
		why := s.FirstWhere(func(why error) bool { return errors.Is(why, errRepeated) == repeated })
		if *first == nil && why != nil {
			g.Logger.Warn("plugins: records are left out", "registry", g.options.Name, "records", s.Len(), "first", outbound.Redact(why.Error()))
		}
		if *first = why; why != nil {
			g.Notice("", "left out: "+why.Error())
		}
	}
	note(&g.omissions.nameless, false)
	note(&g.omissions.repeated, true)
	if before > 0 && s.Len() == 0 {
		g.Logger.Info("plugins: each record has a name of its own again", "registry", g.options.Name)
	}
}

// The kits pass on an empty name for one that is missing or has another type.
var errNoName = errors.New("name is empty, missing or not a string")

// checkName returns an error if a registry cannot have this name. A leading
// slash is allowed, because the option ask can remove it.
func checkName(name string) error {
	if name == "" {
		return errNoName
	}
	return registry.CheckName(strings.TrimPrefix(name, "/"))
}

// omit leaves out an emit whose name is unusable. The reason has the name before it, by which
// an operator can find the record. It does not quote the record, which may hold a secret.
func (c *call) omit(op uint32, name string, why error) {
	if op == emitDelete {
		c.nameless.Remove(name)
		c.namelessGone = append(c.namelessGone, name)
		return
	}
	if n := len(c.emits); n > 0 && c.emits[n-1].op != emitAnew {
		why = fmt.Errorf("%w; it comes after %.100q", why, c.emits[n-1].name)
	}
	c.nameless.Add(name, fmt.Errorf("emit of %.100q: %w", name, why))
}

func allNameless(nameless *omitted.Set) error {
	return guest.Fail("output", fmt.Errorf("%w; no record has a usable name", nameless.First()))
}

// admit takes the omissions of a poll or a commit, or returns an error if its emits must not be
// passed on. known returns the names so far, and is called only for changes with an unusable name.
func (g *generation) admit(c *call, whole bool, known func() []string) error {
	left, gone := c.nameless, c.namelessGone
	named := slices.ContainsFunc(c.emits, func(e emitted) bool { return e.op == emitUpsert || e.op == emitInvalidate })
	if left.Len() > 0 && !named {
		if whole || len(c.emits) > 0 && emits(c.emits).cover(known()) {
			return allNameless(&left)
		}
	}
	if c.commit != nil { // a poll was reviewed when its call ended
		g.noticeEmits(c, whole, nil)
	}
	if whole {
		emits(c.emits).addRepeated(&left)
		g.changeOmissions(func(s *omitted.Set) { *s = left })
		return nil
	}
	g.changeOmissions(func(s *omitted.Set) {
		for _, name := range gone {
			s.Remove(name)
		}
		for _, e := range c.emits {
			s.Remove(e.name)
		}
		s.Update(&left)
	})
	return nil
}

// cover reports whether each of the names has an emit.
func (e emits) cover(names []string) bool {
	has := make(map[string]bool, len(e))
	for i := range e {
		has[e[i].name] = true
	}
	return !slices.ContainsFunc(names, func(name string) bool { return !has[name] })
}

// addRepeated adds the records of a whole state that a later one of the same name replaces.
// Among changes, a repeated name has only changed twice.
func (e emits) addRepeated(to *omitted.Set) {
	hasRecord := make(map[string]bool, len(e))
	for _, e := range e {
		if e.op == emitUpsert && hasRecord[e.name] {
			to.Add(e.name, fmt.Errorf("several records have the name %.100q, and %w", e.name, errRepeated))
		}
		hasRecord[e.name] = e.op == emitUpsert
	}
}

// admitList returns the usable names of a complete list. A running watch sees the same
// omissions, and sees sooner when they end, so its count stands.
func (g *generation) admitList(names []string) ([]string, error) {
	var left omitted.Set
	usable := names[:0]
	for n, name := range names {
		if err := checkName(name); err != nil {
			left.Add(name, fmt.Errorf("name %d, %.100q: %w", n, name, err))
		} else {
			usable = append(usable, name)
		}
	}
	if len(usable) == 0 && left.Len() > 0 {
		return nil, allNameless(&left)
	}
	if g.watched.Load() == nil {
		g.changeOmissions(func(s *omitted.Set) { *s = left })
	}
	return usable, nil
}
