// Package registrytest has the conformance suite that every adapter but tools must
// pass. It also has a registry in memory, for tests of packages that use a Source.
//
// The suite controls the upstream of an adapter through a [Harness], and checks
// the adapter's answers. It relies only on the contract of package registry,
// and never looks inside an adapter.
package registrytest

import (
	"cmp"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/registry"
)

// A Harness tells the suite how to control one kind of upstream.
type Harness struct {
	// Open starts an empty upstream and a source for it. The suite calls it
	// once for each subtest.
	Open func(t testing.TB) Upstream
	// Deadline is how long a change may take to become visible; 0 means a minute.
	Deadline time.Duration
	// Alive is the longest time between two signs of life of a watch, as Open
	// configures the source. If it is 0, the suite skips that subtest.
	Alive time.Duration
	// OwnIDs says that the upstream assigns ids of its own, instead of those
	// that Put gives.
	OwnIDs bool
	// Documents says that a record of the upstream is useful without any
	// instance. An instance that nobody can connect to is then no data error, and the
	// suite skips the subtests that expect one.
	Documents bool
	// AnyName says that the upstream takes names which [registry.CheckName] refuses.
	// Without it, the suite skips the subtest that puts such a name.
	AnyName bool
	// Concurrent runs all subtests at the same time, which is much faster if they
	// mostly wait. Open must then be safe for concurrent use, and its upstreams
	// must share nothing.
	Concurrent bool
}

// An Upstream is a running upstream with a source for it. A nil function means
// that the upstream cannot do what the function stands for, and the suite skips
// the subtests that need it.
type Upstream struct {
	Source registry.Source

	// Put replaces the instances of the service. It returns once the upstream
	// has them. During a Break the upstream may take them later, but must have
	// them when Repair returns. The suite gives each instance an id, one
	// address, a port and health passing.
	Put func(name string, instances ...registry.Instance)
	// PutEmpty makes the service exist without instances.
	PutEmpty func(name string)
	// Remove deletes the service. It returns like Put.
	Remove func(name string)

	Break    func() // begins an outage: the upstream refuses or cuts connections, or the file is missing
	Garble   func() // makes answers garbage, with a status of success
	Truncate func() // cuts answers in the middle
	Hang     func() // accepts requests and never answers
	Repair   func() // ends all of the four above

	// Reset restarts the upstream's index or deletes its history, and removes
	// the given services. A watch can learn of that only from a new list.
	Reset func(remove ...string)
	// Rewind makes the upstream answer with its previous state until the next
	// Put, as a lagging replica or a restored backup would.
	Rewind func()

	// LastRequest returns when the upstream last began to answer a request. Set it if
	// the source's watches poll. The suite then checks that they date each poll from
	// its start.
	LastRequest func() time.Time

	// Sent returns how many bytes the upstream has sent to the source. With it, the suite
	// holds the loading of all names to a budget. Requests may be counted too.
	Sent func() int64

	// Close ends the source, the upstream and all goroutines of both.
	Close func()
}

// Run runs the suite.
func Run(t *testing.T, h Harness) {
	if h.Concurrent {
		runConcurrently(t, h)
		return
	}
	for _, s := range suite {
		t.Run(s.name, func(t *testing.T) { s.run(t, h) })
	}
}

// runConcurrently does not use t.Parallel, which would run only as many subtests
// as there are processors. It looks for leaks once, after all of them.
func runConcurrently(t *testing.T, h Harness) {
	defer findLeaks(t, goleak.IgnoreCurrent())
	var opening, running sync.WaitGroup
	opening.Add(len(suite))
	for _, s := range suite {
		running.Go(func() {
			opened := sync.OnceFunc(opening.Done)
			defer opened() // the subtest may be filtered out, or fail before
			t.Run(s.name, func(t *testing.T) {
				u := h.Open(t)
				// An upstream that starts late could take the port of one in an outage.
				opened()
				opening.Wait()
				s.runOn(t, h, u)
			})
		})
	}
	running.Wait()
}

func findLeaks(t testing.TB, before goleak.Option) {
	if err := goleak.Find(before); err != nil {
		t.Errorf("goroutines are left after Close: %v", err)
	}
}

// A spec is one subtest. Missing returns the reason why the subtest must be
// skipped for an upstream or source, or "".
type spec struct {
	name    string
	missing func(c *checker) string
	check   func(c *checker)
}

var suite = []spec{
	{"capabilities agree with interfaces", nil, checkCapabilities},
	{"lookup finds what was put", nil, checkFound},
	{"lookup finds every change", nil, checkChange},
	{"unchanged record is confirmed", nil, checkUnchanged},
	{"revision rises with changes", needsOrdered, checkOrdered},
	{"absent name is not found", nil, checkAbsent},
	{"service without instances is not absent", needsEmpty, checkEmpty},
	{"outage is not absence", needsBreak, checkOutage},
	{"nothing is confirmed in an outage", needsBreak, checkAgeInOutage},
	{"garbage is an upstream error", needsGarble, checkGarbage},
	{"half an answer is an upstream error", needsTruncate, checkHalf},
	{"lookup ends with its context", needsHang, checkSlow},
	{"lookups run in parallel", nil, checkParallel},
	{"records share no memory", nil, checkOwned},
	{"older answer does not look newer", needsRewind, checkRewindLookup},
	{"an odd instance costs itself alone", needsInstances, checkOddInstance},
	{"an odd service costs itself alone", needsInstances, checkOddService},
	{"an odd name costs itself alone", needsAnyName, checkOddName},
	{"list is complete", needsList, checkList},
	{"list fails in an outage", all(needsList, needsBreak), checkListOutage},
	{"list fails on garbage", all(needsList, needsGarble), checkListGarbage},
	{"list ends with its context", all(needsList, needsHang), checkListSlow},
	{"warming keeps to a budget of bytes", all(needsList, needsSent), checkWarming},
	{"list watch follows the list", needsWatchList, checkWatchList},
	{"list watch survives an outage", all(needsWatchList, needsBreak), checkWatchListOutage},
	{"watch begins with the current state", needsWatch, checkWatchStart},
	{"watch sees changes and deletes", needsWatch, checkWatchChanges},
	{"watch of all names sees new ones", needsWatchAll, checkWatchAll},
	{"watch has no gap at its start", needsWatch, checkWatchStartRace},
	{"watch has no gap in an outage", all(needsWatch, needsBreak), checkWatchOutage},
	{"watch has no gap while connections come and go", all(needsWatch, needsBreak), checkWatchFlapping},
	{"watch keeps its state on garbage", all(needsWatch, needsGarble), checkWatchGarbage},
	{"watch lists again after a reset", all(needsWatch, needsReset), checkWatchReset},
	{"watch shows nothing older after newer", all(needsWatch, needsRewind), checkWatchRewind},
	{"watch records share no memory", needsWatch, checkWatchOwned},
	{"watch gives signs of life", all(needsWatch, needsAlive), checkWatchAlive},
	{"polls of names are dated from their start", all(needsWatch, needsPolls), checkPollsOfNames},
	{"polls of the list are dated from their start", all(needsWatchList, needsPolls), checkPollsOfList},
	{"watch ends with its context", needsWatch, checkWatchCancel},
}

// A checker has the state of one subtest.
type checker struct {
	testing.TB
	h        Harness
	u        Upstream
	deadline time.Duration
}

func (s spec) run(t testing.TB, h Harness) {
	t.Helper()
	defer findLeaks(t, goleak.IgnoreCurrent())
	s.runOn(t, h, h.Open(t))
}

func (s spec) runOn(t testing.TB, h Harness, u Upstream) {
	t.Helper()
	defer u.Close()
	c := &checker{TB: t, h: h, u: u, deadline: cmp.Or(h.Deadline, time.Minute)}
	if s.missing != nil {
		if why := s.missing(c); why != "" {
			t.Skipf("left out: %s", why)
		}
	}
	s.check(c)
}

func all(needs ...func(*checker) string) func(*checker) string {
	return func(c *checker) string {
		for _, need := range needs {
			if why := need(c); why != "" {
				return why
			}
		}
		return ""
	}
}

func need(ok bool, why string) string {
	if ok {
		return ""
	}
	return why
}

func needsOrdered(c *checker) string {
	return need(c.u.Source.Can().Ordered, "the source's revisions are not ordered")
}

func needsList(c *checker) string {
	return need(c.u.Source.Can().List, "the source cannot list")
}

func needsWatch(c *checker) string {
	return need(c.u.Source.Can().Watch, "the source cannot watch")
}

func needsWatchAll(c *checker) string {
	return need(c.u.Source.Can().WatchAll, "the source cannot watch all names at once")
}

func needsWatchList(c *checker) string {
	return need(c.u.Source.Can().WatchList, "the source cannot watch the list of names")
}

func needsEmpty(c *checker) string {
	return need(c.u.PutEmpty != nil, "the upstream has no services without instances")
}

func needsInstances(c *checker) string {
	return need(!c.h.Documents, "records are useful without instances")
}

func needsBreak(c *checker) string {
	return need(c.u.Break != nil && c.u.Repair != nil, "the upstream cannot be broken")
}

func needsGarble(c *checker) string {
	return need(c.u.Garble != nil && c.u.Repair != nil, "the upstream cannot answer garbage")
}

func needsTruncate(c *checker) string {
	return need(c.u.Truncate != nil && c.u.Repair != nil, "the upstream cannot answer half")
}

func needsHang(c *checker) string {
	return need(c.u.Hang != nil && c.u.Repair != nil, "the upstream cannot hang")
}

func needsReset(c *checker) string {
	return need(c.u.Reset != nil, "the upstream has no index that could go back")
}

func needsRewind(c *checker) string {
	return need(c.u.Rewind != nil, "the upstream cannot answer an older state")
}

func needsAlive(c *checker) string {
	return need(c.h.Alive > 0, "the harness does not say how often a watch shows signs of life")
}

func needsPolls(c *checker) string {
	return need(c.u.LastRequest != nil, "the source's watches do not poll")
}

func needsSent(c *checker) string {
	return need(c.u.Sent != nil, "the upstream does not count its bytes")
}
