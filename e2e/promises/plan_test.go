//go:build linux

package promises_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A scenario is a case: one value of each dimension, and faults that come one after
// another. All protocols that serve the driver's kind are read in each.
type scenario struct {
	driver *driver
	shape  *shape
	ttl    time.Duration
	faults []*fault
}

// mostFaults keeps a case short enough to be understood.
const mostFaults = 3

var ttlNames = map[time.Duration]string{shortTTL: "short", longTTL: "long"}

// String returns the name of the case, such as consul/alike/long/dead+join.
func (s scenario) String() string {
	if s.driver == budget.driver {
		return s.driver.name
	}
	if s.driver.twin != nil {
		return s.driver.name + "/" + s.shape.name
	}
	var all []string
	for _, f := range s.faults {
		all = append(all, f.name)
	}
	return strings.Join([]string{s.driver.name, s.shape.name, ttlNames[s.ttl], strings.Join(all, "+")}, "/")
}

func (s scenario) has(name string) bool {
	return slices.ContainsFunc(s.faults, func(f *fault) bool { return f.name == name })
}

// possible returns the faults that can come next.
func (s scenario) possible() []*fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault) bool { return s.has(f.name) || f.fits != nil && !f.fits(s.driver, s.shape) })
}

func (s scenario) then(f *fault) scenario {
	s.faults = append(slices.Clip(s.faults), f)
	return s
}

// settings returns all cases without faults that make sense.
func settings() (all []scenario) {
	for _, d := range drivers {
		for _, s := range shapes {
			if s.fits != nil && !s.fits(d) {
				continue
			}
			if !d.longOnly {
				all = append(all, scenario{d, s, shortTTL, nil})
			}
			if d.follows {
				all = append(all, scenario{d, s, longTTL, nil})
			}
		}
	}
	return all
}

// paired returns the settings of the drivers for which the plan has all pairs.
func paired() []scenario {
	return slices.DeleteFunc(settings(), func(s scenario) bool { return s.driver.few != nil || s.shape.unpaired })
}

// parse returns the case of a name, which need not be in the plan.
func parse(name string) (scenario, error) {
	if name == budget.String() {
		return budget, nil
	}
	for _, s := range settings() {
		rest, ok := strings.CutPrefix(name, s.String())
		if !ok {
			continue
		}
		for word := range strings.FieldsFuncSeq(rest, func(c rune) bool { return c == '+' }) {
			possible := s.possible()
			i := slices.IndexFunc(possible, func(f *fault) bool { return f.name == word })
			if i < 0 {
				return s, fmt.Errorf("%s: the fault %q cannot come here; some of %s expected", name, word, scenario{s.driver, s.shape, s.ttl, possible})
			}
			s = s.then(possible[i])
		}
		return s, nil
	}
	return scenario{}, fmt.Errorf("%s: DRIVER/SHAPE/TTL/FAULT+FAULT expected, such as consul/alike/long/dead+join", name)
}

// covers returns the pairs of values that a case has. A lost watch shows only in a
// cluster with a long TTL, so each driver must also meet nodes that differ there,
// and what moves work among nodes that can answer for each other.
func (s scenario) covers() []string {
	if s.shape.leaves {
		s = s.withoutLeaves()
	}
	d, shape, ttl := "driver "+s.driver.name, " shape "+s.shape.name, " ttl "+ttlNames[s.ttl]
	all := []string{d + shape, d + ttl, shape + ttl}
	if s.ttl == longTTL && s.shape.cluster {
		all = append(all, d+shape+ttl)
	}
	for _, f := range s.faults {
		all = append(all, d+" "+f.name, shape+" "+f.name, ttl+" "+f.name)
		if f.moves && s.shape.equal && (s.ttl == longTTL || !s.driver.follows) {
			all = append(all, d+" "+f.name+" among equals")
		}
	}
	return all
}

// wanted returns all that some case can cover.
func wanted() map[string]bool {
	all := map[string]bool{}
	for _, s := range paired() {
		s.faults = s.possible()
		for _, pair := range s.covers() {
			all[pair] = true
		}
	}
	return all
}

// plan returns few cases that cover all pairs. It always takes the case that adds most.
func plan(random *rand.Rand) (cases []scenario) {
	open := wanted()
	gain := func(s scenario) (n int) {
		for _, pair := range s.covers() {
			if open[pair] {
				n++
			}
		}
		return n
	}
	for all := paired(); len(open) > 0; {
		var best scenario
		most := 0
		for _, i := range random.Perm(len(all)) {
			if s := all[i].extended(random, gain); gain(s) > most {
				best, most = s, gain(s)
			}
		}
		for _, pair := range best.covers() {
			delete(open, pair)
		}
		cases = append(cases, best)
	}
	return cases
}

// picked returns the cases that drivers name themselves.
func picked() (cases []scenario) {
	for _, d := range drivers {
		for _, name := range slices.Concat(d.few, d.also) {
			s, err := parse(d.name + "/" + name)
			if err != nil {
				panic(err) // the table is wrong
			}
			cases = append(cases, s)
		}
	}
	return cases
}

// extended adds the faults that gain most, as long as they gain anything.
func (s scenario) extended(random *rand.Rand, gain func(scenario) int) scenario {
	possible, base, gains := s.possible(), gain(s), map[*fault]int{}
	for _, f := range possible {
		gains[f] = gain(s.then(f)) - base
	}
	random.Shuffle(len(possible), func(i, j int) { possible[i], possible[j] = possible[j], possible[i] })
	slices.SortStableFunc(possible, func(a, b *fault) int { return gains[b] - gains[a] })
	s.faults = slices.DeleteFunc(possible[:mostFaults], func(f *fault) bool { return gains[f] == 0 })
	return s
}

// draw returns a random case.
func draw(random *rand.Rand) scenario {
	all := settings()
	return all[random.IntN(len(all))].extended(random, func(s scenario) int { return len(s.faults) })
}
