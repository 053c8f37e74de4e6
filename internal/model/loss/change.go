package loss

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

const notFound = "not found"

// A Change says what clients lose of one name.
type Change struct {
	Had, Lost int  // usable instances
	Gone      bool // nothing usable is left

	causes causes // of the lost instances
	why    string // there is no record, or it is empty
}

// Compare returns what clients lose if one record takes the place of another. A record is nil if
// the name is not found.
//
// An instance is usable if a lookup selects it by default, its weight is not 0, and it has an address
// of its own. It also needs the port and the named ports that the former ones had. Instances are counted and
// not matched, because ids follow from addresses, and other addresses may serve as well.
func Compare(was, is *registry.Record) Change {
	if was == nil {
		return Change{}
	}
	before := reachOf(was)
	c := Change{Had: before.usable}
	if is == nil {
		c.Lost, c.Gone, c.why = c.Had, true, notFound
		return c
	}
	if len(was.Instances) == 0 && hasContent(was) && !hasContent(is) {
		c.Gone, c.why = true, "empty"
		return c
	}
	after := reachOf(is)
	unusable := max(before.usable-after.usable, 0)
	c.Lost = unusable
	lacking := ""
	for _, port := range slices.Sorted(maps.Keys(before.ports)) {
		if n := before.ports[port] - after.ports[port]; n > c.Lost {
			c.Lost, lacking = n, strings.TrimSpace("have no port "+port)
		}
	}
	if c.Lost == 0 {
		return c
	}
	c.Gone, c.causes = c.Lost == c.Had, causes{}
	c.causes.add(lacking, c.Lost-unusable)
	for _, defect := range after.defects.commonest() {
		n := min(max(after.defects[defect]-before.defects[defect], 0), unusable)
		c.causes.add(defect, n)
		unusable -= n
	}
	if len(is.DataErrors) > 0 {
		c.causes.add(fmt.Sprintf("cannot be read (%.100s)", is.DataErrors[0].Err), unusable)
	} else {
		c.causes.add("are left out", unusable)
	}
	return c
}

// String describes the loss, or is "".
func (c Change) String() string { return cmp.Or(c.why, c.causes.describe(c.Had)) }

// Loses reports whether clients lose anything.
func (c Change) Loses() bool { return c.Gone || c.Lost > 0 }

// Less reports whether clients lose less than by another change.
func (c Change) Less(other Change) bool { return c.Lost < other.Lost || !c.Gone && other.Gone }

func hasContent(r *registry.Record) bool {
	return len(r.Instances)+len(r.Versions)+len(r.Document) > 0
}

// A reach counts the instances of a record by what a client can do with them.
type reach struct {
	usable  int
	ports   map[string]int // usable instances that have the port of this name; "": the main one
	defects causes         // of the others
}

func reachOf(r *registry.Record) reach {
	out := reach{ports: map[string]int{}, defects: causes{}}
	seen := map[registry.Endpoint]bool{}
	for i := range r.Instances {
		in := &r.Instances[i]
		main := in.Main()
		defect := DefectOf(in)
		if defect == "" && HasPort(main) && seen[main] {
			defect = "have the address and port of another"
		}
		if defect != "" {
			out.defects[defect]++
			continue
		}
		seen[main] = true
		out.usable++
		if HasPort(main) {
			out.ports[""]++
		}
		for at, e := range in.Endpoints {
			if e.Name != "" && HasPort(e) && hasAddress(e) && in.Endpoint(e.Name) == at {
				out.ports[e.Name]++
			}
		}
	}
	return out
}

// DefectOf says why no client uses an instance, or is "".
func DefectOf(in *registry.Instance) string {
	switch main := in.Main(); {
	case in.Health == registry.HealthCritical, in.Health == registry.HealthDraining:
		return "are " + in.Health.String()
	case !in.Health.Within(registry.DefaultSelect.Health):
		return "have the health " + in.Health.String()
	case in.Weight == 0:
		return "have the weight 0"
	case !hasAddress(main):
		return fmt.Sprintf("have the address %q", main.Address)
	}
	return ""
}

// HasPort reports whether a client knows the port of an endpoint, or needs none.
func HasPort(e registry.Endpoint) bool { return e.Port != 0 || e.URL != "" || e.Protocol == "unix" }

// hasAddress is false for the addresses that stand for none: 0.0.0.0 and ::, and the
// texts that JavaScript makes of a missing value. [registry.Record.Check] has left out malformed ones.
func hasAddress(e registry.Endpoint) bool {
	if ip, err := netip.ParseAddr(e.Address); err == nil {
		return !ip.IsUnspecified()
	}
	return e.Address != "undefined" && e.Address != "null"
}

// causes counts instances by what is wrong with them, in words that follow "2 of 3 instances".
type causes map[string]int

func (c causes) add(cause string, n int) {
	if n > 0 {
		c[cause] += n
	}
}

func (c causes) commonest() []string {
	return slices.SortedFunc(maps.Keys(c), func(a, b string) int { return cmp.Or(c[b]-c[a], cmp.Compare(a, b)) })
}

func (c causes) describe(of int) string {
	var parts []string
	others := 0
	for i, cause := range c.commonest() {
		if i == 0 {
			parts = append(parts, fmt.Sprintf("%d of %d instances %s", c[cause], of, cause))
		} else if i < mostShown {
			parts = append(parts, fmt.Sprintf("%d %s", c[cause], cause))
		} else {
			others += c[cause]
		}
	}
	if others > 0 {
		parts = append(parts, fmt.Sprintf("%d have other faults", others))
	}
	return strings.Join(parts, ", ")
}
