package adapter

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// mostUnanswered ends a trial: after so many names for which both versions have
// failed, the registry is taken to be down.
const mostUnanswered = 2

// Options returns the options of the running adapter with this name.
func (s *Set) Options(name string) (o Options, ok bool) {
	if a := s.running()[name]; a != nil {
		return a.options, true
	}
	return o, false
}

// Compare tries the version that some options stand for on names that the node holds.
// That version runs only for the trial, and the values that it keeps are dropped. ok is
// false if it would replace no other, or cannot run, which is for Open to report.
func (s *Set) Compare(ctx context.Context, o Options, held guest.Held) (c guest.Comparison, ok bool) {
	running := s.running()[o.Name]
	if running == nil || o.Validate() != nil {
		return c, false
	}
	f, err := s.read(&o)
	if err != nil {
		return c, false
	}
	old := running.current.Load()
	if old.runs(f) && running.Identity() == o.identity(f.module) {
		return c, false
	}
	next, err := s.scratch(o, f.module)
	if err != nil {
		return c, false
	}
	defer next.current.Load().close()
	t := newComparing(running, next, held)
	t.compareAll(ctx)
	if !old.Module.Same(f.module) {
		former, err := s.scratch(running.options, old.Module) // it takes the calls, so that the counts and values of the running one stay
		if err == nil {
			defer former.current.Load().close()
			t.compareCalls(ctx, former)
		}
	}
	return t.Comparison, true
}

// scratch builds an adapter for a trial, whose values are dropped. The caller closes its generation.
func (s *Set) scratch(o Options, m *guest.Module) (*Adapter, error) {
	discard := slog.New(slog.DiscardHandler)
	o.Trace = nil
	a := &Adapter{set: NewSet(s.cache, "", discard), options: o, logger: discard, onTrial: true}
	g, err := a.build(m)
	if err != nil {
		return nil, err
	}
	a.current.Store(g)
	return a, nil
}

// Replaced reports whether the module that was compared is no longer at its path.
func (s *Set) Replaced(o Options, c *guest.Comparison) bool {
	f, err := s.read(&o)
	return err == nil && f.module.Version() != c.New
}

// Refuse makes the status of an adapter say why its new version does not take over.
func (s *Set) Refuse(name string, why error) {
	if a := s.running()[name]; a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.failed = why.Error()
	}
}

// A comparing is a trial of a new version that is under way.
type comparing struct {
	guest.Comparison
	running, next *Adapter
	held          guest.Held
	unanswered    int
	answers       []answered
	outdated      time.Time // no earlier poll may answer
	whole         bool      // records with the same instances are compared too
}

// An answered is a name that was compared. Whether it is lost is known only at the end,
// when the registry has proved steady or not.
type answered struct {
	guest.Difference
	had, has int // instances
}

func newComparing(running, next *Adapter, held guest.Held) *comparing {
	c := guest.NewComparison(running.current.Load().Module, next.options.candidate(next.current.Load().Module))
	return &comparing{Comparison: c, running: running, next: next, held: held}
}

// candidate identifies a module with the options that decide what it answers.
func (o *Options) candidate(m *guest.Module) guest.Candidate {
	return guest.Candidate{Source: o.source(), Module: m, Settings: o.identity(m)}
}

// compareAll tries the names that the node holds. The time of the trial only keeps further
// names from beginning, or a version that hangs would have lost none.
func (t *comparing) compareAll(ctx context.Context) {
	records := t.held.Sample(guest.TrialNames, func(k registry.Key) bool { return k.Registry == t.Name })
	began := time.Now()
	t.outdate()
	for _, rec := range records {
		if !t.compare(ctx, rec) || time.Since(began) > min(t.next.limit(guest.TrialTime), pollTime) {
			break
		}
	}
	t.Unanswered = len(records) > 0 && t.Compared == 0
	for _, a := range t.answers {
		if a.Change == guest.ChangeFails || a.Change == guest.ChangeUnreached && t.Unsteady {
			continue
		}
		t.MeasureOne("names", a.Change == guest.ChangeVanishes || a.Change == guest.ChangeUnreached, a.Difference)
		t.Measure(registry.PluginLoss{What: "instances", Lost: a.had - a.has, Of: a.had}, a.Difference)
	}
}

// outdate keeps further answers from sharing what has been downloaded so far.
func (t *comparing) outdate() {
	t.running.current.Load().outdate()
	t.outdated = time.Now()
}

// differ describes two answers, and reports whether they differ.
func (t *comparing) differ(a, b probed) (inA, inB string, differ bool) {
	if a.text != b.text || !t.whole || a.rec == nil || b.rec == nil {
		return a.text, b.text, a.text != b.text
	}
	inA, inB = firstDifference(a.rec, b.rec)
	return inA, inB, inA != inB
}

// A probed is the answer of one version for one name.
type probed struct {
	text    string
	change  guest.Change     // what it would be if the other version had instances
	rec     *registry.Record // nil: it has none
	overran bool             // the guest was still working when its time was over
}

// instances returns how many the answer has.
func (p probed) instances() int {
	if p.rec == nil {
		return 0
	}
	return len(p.rec.Instances)
}

// compare tries one name, and reports whether the trial goes on. To spare the registry,
// it asks the running version only if the new one does not confirm the held record.
func (t *comparing) compare(ctx context.Context, held *registry.Record) (goOn bool) {
	is, ok := t.ask(ctx, t.next, held)
	if !ok {
		return false
	}
	was := found(held, held)
	if _, _, differ := t.differ(was, is); differ {
		if was, ok = t.ask(ctx, t.running, held); !ok {
			return false
		}
	}
	if was.change == guest.ChangeUnreached {
		t.Unsteady = true
		t.unanswered++
		return t.unanswered < mostUnanswered
	}
	if was.change != guest.ChangeDiffers {
		return true
	}
	if is.change != guest.ChangeDiffers || is.instances() < was.instances() { // the registry may have changed or recovered between the two calls
		first := is
		t.outdate() // or its older download would make losses of the registry's changes
		if is, ok = t.ask(ctx, t.next, held); !ok {
			return false
		}
		if first.overran && is.overran { // the registry has answered in between
			is.change = guest.ChangeFails
		}
	}
	t.Compared++
	before, after, differ := t.differ(was, is)
	d := guest.Difference{Key: held.Key, Change: is.change, Running: before, New: after}
	if t.answers = append(t.answers, answered{d, was.instances(), is.instances()}); differ {
		t.Differences = append(t.Differences, d)
	}
	return !is.overran || is.change != guest.ChangeFails // further names would only prolong the refusal
}

// ask looks up the name of a record, and does not count a failure. It returns false if
// the trial has ended, or the registry is down.
func (t *comparing) ask(trial context.Context, a *Adapter, held *registry.Record) (p probed, ok bool) {
	ctx, end := context.WithTimeout(trial, a.limit(guest.TrialTime))
	defer end()
	if ctx, ok = t.held.AwaitTurn(ctx, a.options.Name); !ok {
		return p, false
	}
	ctx, cancel := within(ctx, a.limit(a.options.Timeout))
	defer cancel()
	if a.OnlyPolls() {
		ctx = registry.ReadThroughSince(ctx, t.outdated)
	}
	ctx, _ = registry.MeterAge(ctx) // so that one download may answer for all names
	rec, err := a.lookUp(ctx, held.Key.Name, nil)
	switch {
	case err == nil:
		a.settle(rec, releasesOf(held))
		return found(rec, held), true
	case errors.Is(err, registry.ErrNotFound):
		return probed{text: "not found", change: guest.ChangeVanishes}, true
	}
	f := guest.Fail("broken", err)
	errors.As(err, &f)
	p = probed{text: f.Kind + ": " + f.Reason(), change: guest.ChangeUnreached, overran: f.Kind == "deadline"}
	if said, _ := errors.AsType[*codeError](err); isAnswer(f.Kind, said) {
		p.change = guest.ChangeFails
	}
	return p, trial.Err() == nil
}

// found describes a record by its instances. One that has lost all those of the held
// record is as good as not found.
func found(rec, held *registry.Record) probed {
	ids := make([]string, len(rec.Instances))
	for i := range rec.Instances {
		ids[i] = rec.Instances[i].ID
	}
	slices.Sort(ids)
	p := probed{text: "instances [" + strings.Join(ids, " ") + "]", change: guest.ChangeDiffers, rec: rec}
	if len(ids) == 0 && len(held.Instances) > 0 {
		p.change = guest.ChangeVanishes
	}
	return p
}
