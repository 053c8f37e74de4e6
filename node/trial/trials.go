package trial

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// tryTime is for how long further rounds of a trial before a change begin.
const tryTime = time.Minute

// Options are what [Trials] need of their node.
type Options struct {
	Cache   *cache.Cache
	Plugins *plugins.Host
	Logger  *slog.Logger
	// Expr compiles the selector filter of a request.
	Expr func(ctx context.Context, text string) (registry.Expr, error)
}

// Trials compare versions of a node's plugins. They are safe for concurrent use.
type Trials struct {
	Options
	sampler sampler
	running atomic.Pointer[Setup]
	start   *Start // nil: the node is no member; [NewStart] sets it before the node runs
}

// New returns the trials of a node. [Trials.Follow] must be called before the other methods.
func New(o Options) *Trials {
	return &Trials{Options: o, sampler: sampler{hasher: seeded.NewHasher()}}
}

// Follow takes the registries of the node, at its start and after each change of them or of its plugins.
func (t *Trials) Follow(registries []cache.Registry) {
	s := &Setup{Registries: registries, Filters: t.Plugins.FilterOptions()}
	for _, r := range registries {
		if a, ok := r.Source.(*adapter.Adapter); ok {
			s.Adapters = append(s.Adapters, a.Options())
		}
	}
	t.running.Store(s)
	if len(s.Adapters) > 0 || slices.ContainsFunc(s.Filters, func(o filter.Options) bool { return o.Loaded.Manifest.Kind == guest.KindFilter }) {
		t.sampler.follow(new(s.reads()))
	} else {
		t.sampler.follow(nil)
	}
}

// Running returns the setup that runs. Nobody changes it.
func (t *Trials) Running() *Setup { return t.running.Load() }

// Standard returns the setup that runs as the former one of a comparison. It knows which of its plugins are
// still on trial after the start.
func (t *Trials) Standard() *Setup {
	s := *t.Running()
	s.unproven = t.start.unproven(&s)
	return &s
}

// Note is [registry.Answerer.Found]. It keeps some requests for later trials.
func (t *Trials) Note(q *registry.Query, rec *registry.Record) { t.sampler.note(q, rec) }

// Resample lets newer requests replace those that are kept. The node calls it every few seconds.
func (t *Trials) Resample() { t.sampler.table.Reopen() }

// Try compares a setup with the one that runs, and returns a comparison for each plugin that changes. Nothing
// of that is served or stored. A setup that does not start has none, since whoever applies it reports the error.
func (t *Trials) Try(ctx context.Context, next *Setup) (found []guest.Comparison) {
	former := t.Standard()
	list := comparableChanges(former, next)
	var handlers []guest.Comparison
	var both sync.WaitGroup
	both.Go(func() { handlers = t.compareHandlers(ctx, former, next, list) })
	if list := slices.Concat(list.ofKind(guest.KindAdapter), list.ofKind(guest.KindFilter)); len(list) > 0 {
		found = t.try(ctx, former, next, list)
	}
	both.Wait()
	found = append(handlers, found...)
	for i := range found {
		t.Plugins.Tell(&found[i])
	}
	return found
}

func (t *Trials) try(ctx context.Context, former, next *Setup, list changes) (found []guest.Comparison) {
	is, err := t.newBeside(next, list)
	if err != nil {
		return nil
	}
	defer is.close()
	was, err := t.newBeside(former, list)
	if err != nil { // a file of the former settings is gone, so only the running adapter can answer
		was, err = t.newLocal(former, live{engine: t.Cache})
		if err != nil {
			return nil
		}
	}
	defer was.close()
	reads := former.reads().and(next.reads())
	defer t.sampler.await(ctx, reads)()
	c := newComparison(was, is, list)
	c.mayChurn = true
	c.add(t.recent(former, next, list, reads))
	hasNames := slices.ContainsFunc(c.trials, func(t *trial) bool { return t.Form == formRecord })
	c.add(survey(ctx, list, was, is))

	// A slow registry gets fewer rounds, and a loss counts that has shown in all of them.
	began := time.Now()
	for rounds := 0; c.isOpen() && ctx.Err() == nil && (rounds < 2 || time.Since(began) < tryTime); rounds++ {
		c.round(ctx)
	}
	verdicts := c.verdicts(true)
	for i := range list {
		out := comparisonOf(former, next, list[i].entry)
		list.sumUp(&out, &list[i], verdicts)
		if list[i].isAdapter() {
			out.Unanswered = hasNames && out.Compared == 0
			out.Differences = append(out.Differences, c.droppedCalls(&list[i])...)
			out.Notices = newNotices(was, is, list[i].Name)
		}
		found = append(found, out)
	}
	return found
}

// comparisonOf returns an empty comparison of a plugin. One that is new stands in for its own former version.
func comparisonOf(former, next *Setup, e entry) guest.Comparison {
	if e.isAdapter() {
		return guest.NewComparison(cmp.Or(former.adapter(e.Name), next.adapter(e.Name)).Loaded, next.adapter(e.Name).Candidate())
	}
	return guest.NewComparison(cmp.Or(former.filter(e.Name), next.filter(e.Name)).Loaded, next.filter(e.Name).Candidate())
}

func (t *Trials) compareHandlers(ctx context.Context, former, next *Setup, list changes) (found []guest.Comparison) {
	for _, c := range list.ofKind(guest.KindHandler) {
		if was := former.filter(c.Name); was != nil {
			found = append(found, t.Plugins.CompareHandlers(ctx, *was, *next.filter(c.Name)))
		}
	}
	return found
}

// newBeside starts a version beside the one that runs.
func (t *Trials) newBeside(s *Setup, list changes) (*local, error) {
	if len(list.ofKind(guest.KindAdapter)) == 0 {
		return t.newLocal(s, held{t.Cache})
	}
	from, err := t.newScratch(s, list)
	if err != nil {
		return nil, err
	}
	return t.newLocal(s, from)
}

func (t *Trials) newLocal(s *Setup, from records) (*local, error) {
	bench, err := filter.NewBench(s.Filters)
	if err != nil {
		from.close()
		return nil, err
	}
	return &local{records: from, bench: bench, expr: t.Expr}, nil
}

// recent returns the questions that follow from what the node has seen: the requests of its clients, and
// the names in its memory. next is nil if another member runs it.
func (t *Trials) recent(former, next *Setup, list changes, reads attributes) []question {
	questions := t.sampler.requests(reads)
	ask := func(f form, wanted func(registry.Key) bool) {
		for _, key := range t.Cache.Sample(guest.TrialNames, wanted) {
			q := question{Form: f, Registry: key.Registry, Name: key.Name, Kind: t.Cache.KindOf(key.Registry)}
			questions = append(questions, q.keptBy(list))
		}
	}
	for _, c := range list {
		if c.isAdapter() {
			wanted := func(k registry.Key) bool { return slices.Contains(c.Registries, k.Registry) }
			ask(formRecord, wanted)
			if len(former.Filters) > 0 {
				ask(formName, wanted)
			}
			continue
		}
		was, is := former.filter(c.Name), (*filter.Options)(nil)
		if next != nil {
			is = next.filter(c.Name)
		}
		if is != nil {
			ask(formName, is.Covers)
		} else if was != nil {
			ask(formName, was.Covers)
		}
		if was == nil || is == nil || !slices.Equal(was.Registries, is.Registries) || !slices.Equal(was.Services, is.Services) {
			ask(formName, func(registry.Key) bool { return true })
		}
	}
	return questions
}

// keptBy returns a question about a name that the changes may have moved to a registry with another name.
func (q question) keptBy(list changes) question {
	if c := list.adapterOf(q.Registry); c != nil && slices.Contains(c.Replaces, q.Registry) {
		q.Registry = ""
	}
	return q
}

// survey returns the questions that follow from the lists and watches of the versions that run beside the node.
// Both take their census at once, since it also answers the first round.
func survey(ctx context.Context, list changes, versions ...*local) (questions []question) {
	each := make([][]question, len(versions))
	var all sync.WaitGroup
	for i, v := range versions {
		if s, ok := v.records.(*scratch); ok {
			all.Go(func() { each[i] = s.survey(ctx) })
		}
	}
	all.Wait()
	for _, q := range slices.Concat(each...) {
		questions = append(questions, q.keptBy(list))
	}
	// Lookups of names that nobody has asked for yet, taken evenly from those of the first version.
	some := min(len(each[0]), guest.TrialNames)
	for i := range some {
		q := questions[i*len(each[0])/some]
		q.Form, q.Unheld = formRecord, true
		questions = append(questions, q)
	}
	return questions
}

// newNotices returns those that only the new version of an adapter has caused. They often explain its losses.
func newNotices(was, is *local, name string) []string {
	const most = 5
	notices := func(v *local) []string {
		if s, ok := v.records.(*scratch); ok && s.probes[name] != nil {
			return s.probes[name].Notices()
		}
		return nil
	}
	former := notices(was)
	list := slices.DeleteFunc(notices(is), func(text string) bool { return slices.Contains(former, text) })
	return list[:min(len(list), most)]
}
