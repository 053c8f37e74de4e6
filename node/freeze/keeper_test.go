package freeze_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/store"
)

// A node has no gossip. Package simulation has whole clusters.
type node struct {
	*freeze.Keeper
	t      *testing.T
	cache  *cache.Cache
	source *registrytest.Fake
	disk   *vfs.MemFS
	log    *testkit.Buffer
	lease  lease // of a leaf
}

var whole = registry.FreezeScope{Registry: "r"}

func only(name string) registry.FreezeScope {
	return registry.FreezeScope{Registry: "r", Service: name}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, disk *vfs.MemFS, isLeaf bool) *node {
	return startWith(t, disk, isLeaf, freeze.Options{})
}

// crashed returns the node that starts with what this one's disk has synced.
func (n *node) crashed() *node { return start(n.t, n.disk.CrashClone(vfs.CrashCloneCfg{}), false) }

func openStore(t *testing.T, disk vfs.FS) *store.Store {
	o := store.Defaults()
	o.Dir, o.FS, o.Logger = "/data", disk, slog.New(slog.DiscardHandler)
	s, err := store.Open(o)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func startWith(t *testing.T, disk *vfs.MemFS, isLeaf bool, o freeze.Options, changes ...func(*registry.Capabilities)) *node {
	n, quiet := &node{t: t, source: registrytest.NewFake("r"), disk: disk, log: &testkit.Buffer{}}, slog.New(slog.DiscardHandler)
	n.source.Caps = registry.Capabilities{Watch: true, WatchAll: true, List: true, WatchList: true, Interval: 2 * n.source.Alive}
	for _, change := range changes {
		change(&n.source.Caps)
	}
	o.Node, o.Store, o.Logger = "one", openStore(t, disk), slog.New(slog.NewTextHandler(n.log, nil))
	of := cache.Defaults()
	of.Journal = o.Store
	if !isLeaf {
		o.History = history.New(history.Options{FS: disk, Dir: "/history", Keep: time.Hour, Room: 1 << 20, Notes: o.Store, Logger: quiet})
		of.Replaced = o.History.Replaced
	}
	o.Lease = &n.lease
	n.Keeper = freeze.New(o)
	of.Invalidated, of.StaleIfError = n.Invalidated, 3*time.Hour
	of.Registries = []cache.Registry{{Name: "r", Type: "fake", Kind: registry.KindService, Source: n.source, Watch: true},
		{Name: "values", Type: "fake", Kind: registry.KindValue, Source: registrytest.NewFake("values")}}
	var err error
	n.cache, err = cache.New(of)
	must(t, err)
	if !isLeaf {
		o.History.Open(n.cache)
		t.Cleanup(o.History.Close)
	}
	n.Open(n.cache)
	must(t, n.cache.Open())
	t.Cleanup(func() { n.Close(); must(t, n.cache.Close()) })
	return n
}

// collapsed runs a test on a node whose services web and payroll had ten instances each at a minute. Now, web has one.
func collapsed(t *testing.T, test func(t *testing.T, n *node, before time.Time)) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, vfs.NewCrashableMem(), false)
		n.put("web", 10)
		n.put("payroll", 10)
		before := time.Now().Truncate(time.Minute).Add(time.Minute)
		time.Sleep(time.Until(before) + time.Second)
		n.put("web", 1)
		n.source.Remove("payroll")
		time.Sleep(2 * time.Second)
		test(t, n, before)
	})
}

func instancesOf(count int) (list []registry.Instance) {
	for i := range count {
		list = append(list, registry.Instance{ID: fmt.Sprint(i), Health: registry.HealthPassing, Weight: 1, Endpoints: []registry.Endpoint{{Address: "192.0.2.1", Port: 80}}})
	}
	return list
}

func (n *node) put(name string, instances int) {
	n.source.Put(name, instancesOf(instances)...)
	time.Sleep(time.Second)
	n.get(name, -1)
}

func (n *node) get(name string, maxAge time.Duration) string {
	a, _ := n.cache.Lookup(n.t.Context(), &registry.Query{Registry: "r", Name: name, MaxAge: maxAge, Timeout: time.Second}) // then it has no record
	if a.Details&registry.DetailFrozen != 0 {
		return fmt.Sprint(a.Record.Healthy(), " frozen")
	}
	return fmt.Sprint(a.Record.Healthy())
}

func (n *node) want(name string, maxAge time.Duration, want string) {
	n.t.Helper()
	if got := n.get(name, maxAge); got != want {
		n.t.Errorf("%s has %s, want %s", name, got, want)
	}
}

func (n *node) freeze(r registry.FreezeRequest) registry.FreezeReport {
	n.t.Helper()
	report, err := n.Freeze(n.t.Context(), r)
	must(n.t, err)
	return report
}

func (n *node) unfreeze(r registry.FreezeRequest) registry.FreezeReport {
	n.t.Helper()
	report, err := n.Unfreeze(n.t.Context(), r)
	must(n.t, err)
	return report
}

func (n *node) purge(s registry.Selector) {
	n.t.Helper()
	must(n.t, n.cache.Invalidate(n.t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{s}}))
}

func (n *node) faults() (text string) {
	for _, f := range n.Faults() {
		text += string(f.Kind) + ": " + f.Remedy
	}
	return text
}

func TestAFreezeLiesOverTheAnswersAndCostsNoCall(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		if report := n.freeze(registry.FreezeRequest{At: before, DryRun: true}); fmt.Sprint(report.Changes) != "[{payroll -1 10} {web 1 10}]" {
			t.Errorf("a dry run reports %v", report.Changes)
		}
		n.want("web", -1, "1")
		calls := n.source.Calls("web")
		n.freeze(registry.FreezeRequest{At: before})
		n.put("new", 2)
		n.put("web", 3)
		n.want("web", -1, "10 frozen")
		n.want("web", time.Hour, "10 frozen")
		n.want("new", -1, "2")
		if page, err := n.cache.Names(t.Context(), &registry.NamesQuery{Registry: "r", Limit: 10}); len(page.Rows) != 3 || !page.Stale {
			t.Errorf("the list is %+v, %v", page, err)
		}
		_, err := n.Unfreeze(t.Context(), registry.FreezeRequest{FreezeScope: registry.FreezeScope{Service: "web"}})
		must(t, err)
		if n.want("web", -1, "3"); n.source.Calls("web") != calls {
			t.Errorf("the registry got %d calls", n.source.Calls("web")-calls)
		}
		n.want("payroll", -1, "10 frozen")
		n.want("payroll", 0, "0")
	})
}

func TestARefusalSaysWhatWouldWork(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		for want, r := range map[string]registry.FreezeRequest{
			"the history begins at 2000-01-01T00:01Z": {At: before.Add(-time.Minute)},
			"is still to come":                        {At: before.Add(time.Minute)},
			`no registry "q"; one of [r] expected`:    {FreezeScope: registry.FreezeScope{Registry: "q"}},
			"only services have a history":            {FreezeScope: registry.FreezeScope{Registry: "values"}},
			"no member had a service in x* of r":      {FreezeScope: registry.FreezeScope{Prefix: "x"}},
			"a shorter time expected, or --force":     {For: 4 * time.Hour},
			"nothing to extend":                       {Extend: true},
		} {
			if _, err := n.Freeze(t.Context(), r); !errors.Is(err, registry.ErrBadFreeze) || !strings.Contains(err.Error(), want) || len(n.Freezes()) > 0 {
				t.Errorf("got %v, want %s", err, want)
			}
		}
	})
}

func TestTheFaultsLeadFromACollapseToTheEndOfItsFreeze(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		step := func(kind, command string) {
			t.Helper()
			if got := n.faults(); !strings.HasPrefix(got, kind+": ") || !strings.HasSuffix(got, command+"`") {
				t.Errorf("got %q, want %s and %s", got, kind, command)
			}
		}
		step("registry_collapsed", "edgecache freeze --registry r --at 2000-01-01T00:01Z")
		n.freeze(registry.FreezeRequest{At: before})
		step("frozen", "edgecache unfreeze --registry r")
		time.Sleep(59 * time.Minute)
		step("freeze_ends", "edgecache freeze --registry r --extend")
		n.freeze(registry.FreezeRequest{Extend: true})
		time.Sleep(59 * time.Minute)
		n.want("payroll", -1, "10 frozen")
		time.Sleep(2 * time.Minute)
		n.want("web", -1, "1")
	})
}

func TestAnAutomaticFreezeEndsWithTheCollapseAndYieldsToTheOperator(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, _ time.Time) {
		var audited []string
		answer := func() {
			n.AnswerCollapses(t.Context(), func(what string, _ registry.FreezeRequest) { audited = append(audited, what) })
		}
		answer()
		answer()
		n.want("web", -1, "10 frozen")
		n.put("web", 19)
		answer()
		n.want("web", -1, "19")

		time.Sleep(10 * time.Minute)
		n.put("web", 2)
		answer()
		n.want("web", -1, "19 frozen")
		_, err := n.Unfreeze(t.Context(), registry.FreezeRequest{})
		must(t, err)
		answer()
		if n.want("web", -1, "2"); fmt.Sprint(audited) != "[freeze unfreeze freeze]" {
			t.Errorf("the audit has %v", audited)
		}
	})
}

func TestALeafWithRulesLearnsNoOtherName(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		reads, err := registry.ParseReads([]string{"r/web"})
		must(t, err)
		disk, peer := vfs.NewMem(), link.Peer{Minor: link.Minor}
		leaf := start(t, disk, true)
		defer link.Pipe(link.PipeOptions{Parent: n.ForLeaves(), Leaf: leaf.ForParent(), ParentPeer: peer, LeafPeer: peer, Rights: link.Rights{Reads: reads}}).Close()
		n.freeze(registry.FreezeRequest{FreezeScope: whole, At: before})
		n.freeze(registry.FreezeRequest{FreezeScope: registry.FreezeScope{Service: "payroll"}, At: before})
		time.Sleep(time.Second)
		leaf.want("web", -1, "10 frozen")
		leaf.want("payroll", -1, "0")
		if text := fmt.Sprint(leaf.Store.Notes("")); strings.Contains(text, "payroll") {
			t.Errorf("the leaf's disk has %q", text)
		}
		n.purge(registry.Selector{Prefix: "w"})
		time.Sleep(2 * time.Second)
		leaf.want("web", -1, "0")
	})
}

func TestLaterFreezesDoNotBringTheDamageBack(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		long := n.freeze(registry.FreezeRequest{At: before, For: 2 * time.Hour}).Freeze
		n.freeze(registry.FreezeRequest{FreezeScope: registry.FreezeScope{Prefix: "w"}, For: time.Second})
		n.want("web", -1, "10 frozen")
		time.Sleep(2 * time.Second)
		n.want("web", -1, "10 frozen")
		if f := n.freeze(registry.FreezeRequest{Extend: true}).Freeze; !f.Until.Equal(long.Until) || len(n.Freezes()) != 1 {
			t.Errorf("it ended at %s, and now there are %+v", long.Until, n.Freezes())
		}
		for _, want := range []string{"only 1 of 20 healthy instances; to go back: `edgecache freeze --registry r --at 2000-01-01T00:01Z`", "nothing frozen in r"} {
			if report, err := n.Unfreeze(t.Context(), registry.FreezeRequest{}); !strings.HasSuffix(report.Note, want) {
				t.Errorf("got %q, %v; want %s", report.Note, err, want)
			}
		}
	})
}

func TestAWriteEndsNoFreezeAndErasesNoHistory(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		web := []registry.Selector{{Key: registry.Key{Registry: "r", Name: "web"}}}
		must(t, n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: web, Automatic: true}))
		n.want("web", -1, "10 frozen")
		time.Sleep(time.Second)
		n.freeze(registry.FreezeRequest{At: before})
		n.want("web", -1, "10 frozen")
	})
}

func TestNothingAutomaticTouchesTheFreezeOfAnOperator(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, _ time.Time) {
		reads, err := registry.ParseReads([]string{"r/web", "r/payroll"})
		must(t, err)
		leaf, peer := start(t, vfs.NewMem(), true), link.Peer{Minor: link.Minor}
		defer link.Pipe(link.PipeOptions{Parent: n.ForLeaves(), Leaf: leaf.ForParent(), ParentPeer: peer, LeafPeer: peer, Rights: link.Rights{Reads: reads}}).Close()
		answer := func() {
			n.AnswerCollapses(t.Context(), func(string, registry.FreezeRequest) {})
			time.Sleep(time.Second)
		}
		n.freeze(registry.FreezeRequest{FreezeScope: only("web")})
		answer()
		for _, n := range []*node{n, leaf, n.crashed()} {
			n.want("web", -1, "1 frozen")
			n.want("payroll", -1, "10 frozen")
		}
		n.put("web", 19)
		answer()
		for _, n := range []*node{n, leaf, n.crashed()} {
			n.want("web", -1, "1 frozen")
			n.want("payroll", -1, "0")
		}
	})
}

func TestADryRunOfAnEndTellsWhatTheEndDoes(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		for _, isDryRun := range []bool{true, false} {
			n.want("web", -1, "10 frozen")
			if report := n.unfreeze(registry.FreezeRequest{DryRun: isDryRun}); !report.Done || fmt.Sprint(report.Changes) != "[{payroll 10 -1} {web 10 1}]" {
				t.Errorf("dry run %v: %+v", isDryRun, report)
			}
		}
		n.want("web", -1, "1")
	})
}

func TestACommandForSomeNamesLeavesTheOthersAsTheyAre(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		n.put("Pay", 2)
		n.freeze(registry.FreezeRequest{FreezeScope: only("Pay"), For: time.Minute})
		for _, want := range []string{"2 frozen", "2"} {
			n.want("Pay", -1, want)
			n.want("payroll", -1, "10 frozen")
			n.want("web", -1, "10 frozen")
			if page, err := n.cache.Names(t.Context(), &registry.NamesQuery{Registry: "r", Limit: 10}); len(page.Rows) != 3 {
				t.Errorf("the list is %+v, %v", page, err)
			}
			time.Sleep(2 * time.Minute)
		}
	})
}

func TestAPurgeMatchesAFrozenNameAndLowersTheCountsOfItsFreeze(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		n.freeze(registry.FreezeRequest{At: before})
		payroll := only("payroll").Selector()
		for _, s := range []registry.Selector{payroll, {Prefix: "pay"}, {Prefix: "w"}} {
			if matched := n.cache.Matching([]registry.Selector{s}, nil); matched != 1 {
				t.Errorf("%+v matches %d", s, matched)
			}
		}
		n.purge(payroll)
		h, err := n.ServiceHistory(whole)
		if must(t, err); h.Freezes[0].Services != 1 || h.Freezes[0].Healthy != 10 {
			t.Errorf("the history has %+v", h.Freezes)
		}
	})
}
