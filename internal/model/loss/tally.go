package loss

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// mostShown bounds the lists in a description.
const mostShown = 3

// withAnswer is the cause for the instances of an answer that is not found, is denied or fails.
const withAnswer = "are lost with a whole answer"

// A Tally adds up what clients lose of the answers of one kind. A gain in one answer makes up for
// no loss in another. The zero value counts names.
type Tally struct {
	Unit    string // what one answer is, such as "requests"; "": "names"
	Call    string // the call of an adapter that gave the answers, such as "watch"; "": lookups
	MayDrop bool   // to drop instances is the plugin's job, see [registry.PluginLoss.Usual]
	MayDeny bool   // and so is to refuse whole answers

	answers, instances share
	causes             causes
	before, after      hosts
	served             share  // the answers that have had usable instances
	lastWhy, lastName  string // of the last answer that was lost as a whole
}

// A share counts what is lost, and names the first answers that have lost some.
type share struct {
	lost, of int
	examples []string
}

func (s *share) add(lost, of int, example string) {
	s.lost, s.of = s.lost+lost, s.of+of
	if lost > 0 && len(s.examples) < mostShown {
		s.examples = append(s.examples, example)
	} else if lost > 0 {
		s.examples = append(s.examples[:mostShown], "…")
	}
}

// Add counts one answer, as [Compare] judges it. It counts nothing if was is nil.
func (t *Tally) Add(name string, was, is *registry.Record) Change {
	if was == nil {
		return Change{}
	}
	c := Compare(was, is)
	t.count(name, c)
	if c.Had > 0 && is != nil {
		t.before.add(was)
		t.after.add(is)
		t.served.add(1, 1, name)
	}
	return c
}

// AddFailure counts an answer in whose place clients get an error or a refusal.
func (t *Tally) AddFailure(name string, was *registry.Record, why string) Change {
	if was == nil {
		return Change{}
	}
	c := Compare(was, nil)
	c.why = why
	t.count(name, c)
	return c
}

// AddResponse counts an answer that is no record. got describes what clients get.
func (t *Tally) AddResponse(name string, lost bool, got string) {
	t.count(name, Change{Gone: lost, why: got})
}

func (t *Tally) count(name string, c Change) {
	if t.causes == nil {
		t.causes = causes{}
	}
	if c.why != "" {
		t.causes.add(withAnswer, c.Lost)
		repeats := c.why != notFound && registry.SameCause(c.why, name, t.lastWhy, t.lastName)
		if t.lastWhy, t.lastName = c.why, name; repeats {
			c.why = "likewise"
		}
		name = fmt.Sprintf("%s (%.600s)", name, c.why)
	}
	gone := 0
	if c.Gone {
		gone = 1
	}
	t.answers.add(gone, 1, name)
	t.instances.add(c.Lost, c.Had, name)
	for cause, n := range c.causes {
		t.causes.add(cause, n)
	}
}

// Losses returns the share of the answers that is lost, and that of their instances. It
// leaves out a share of nothing.
func (t *Tally) Losses() (list []registry.PluginLoss) {
	instances, cause := t.instances, t.causes.describe(t.instances.of)
	if t.causes[withAnswer] == instances.lost { // each example says why
		cause = ""
	}
	if address, ok := t.collapsed(); ok && instances.lost < instances.of {
		instances.lost, instances.examples = instances.of, t.served.examples
		cause = fmt.Sprintf("all instances have the one address %q", address)
	}
	add := func(what string, s share, usual bool) {
		l := registry.PluginLoss{What: what, Lost: s.lost, Of: s.of, Usual: usual, Examples: strings.Join(s.examples, ", ")}
		if t.Call != "" {
			l.What += " of the " + t.Call
		}
		if cause != "" && s.lost > 0 {
			l.Examples = cause + ", as in " + l.Examples
		}
		if s.of > 0 {
			list = append(list, l)
		}
	}
	add(cmp.Or(t.Unit, "names"), t.answers, t.MayDeny)
	add("instances", instances, t.MayDrop)
	return list
}

// collapsed reports whether one new address has taken the place of several. That is what a
// constant or the wrong field gives, whatever its text, and no single record need show it.
func (t *Tally) collapsed() (address string, ok bool) {
	if len(t.before) < 2 || len(t.after) != 1 {
		return "", false
	}
	address = slices.Collect(maps.Keys(t.after))[0]
	return address, address != "" && !t.before[address]
}

// hosts is a set of the addresses of usable instances.
type hosts map[string]bool

func (h *hosts) add(r *registry.Record) {
	if *h == nil {
		*h = hosts{}
	}
	for i := range r.Instances {
		if in := &r.Instances[i]; DefectOf(in) == "" {
			(*h)[in.Main().Address] = true
		}
	}
}
