package adapter

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// mostUnanswered ends a trial: after so many names for which both versions have
// failed, the registry is taken to be down.
const mostUnanswered = 2

// mostOutdated is for how many losses a trial drops the downloads that answer for many names. Each
// time costs two downloads, and by then the registry's own changes no longer explain the losses.
const mostOutdated = 3

// Options returns the options of the running adapter with this name.
func (s *Set) Options(name string) (o Options, ok bool) {
	if a := s.running()[name]; a != nil {
		return a.options, true
	}
	return o, false
}

// Compare tries the version that some options stand for beside the running one. ok is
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
	if running.current.Load().runs(f) && running.Identity() == o.identity(f.module) && running.options.Proxy == o.Proxy {
		return c, false
	}
	c, err = s.try(ctx, running, o, f.module, held)
	return c, err == nil
}

// Stage builds a version of an adapter and closes it again. Unless held is nil, it compares
// the version with the running one.
func (s *Set) Stage(ctx context.Context, o Options, m *guest.Module, held guest.Held) (c guest.Comparison, err error) {
	running := s.running()[o.Name]
	if running == nil {
		return c, registry.ErrNotFound
	}
	if c, err = s.try(ctx, running, o, m, held); err == nil && held != nil {
		c.ExpectSamePlugin()
	}
	return c, err
}

// try is the trial of every change, be it of the module or of the settings.
func (s *Set) try(ctx context.Context, running *Adapter, o Options, m *guest.Module, held guest.Held) (c guest.Comparison, err error) {
	next, err := s.scratch(o, m)
	if err != nil {
		return c, err
	}
	defer next.current.Load().close()
	if held == nil {
		return c, nil
	}
	module := running.current.Load().Module
	t := &comparing{Comparison: guest.NewComparison(module, o.candidate(m)), running: running, next: next, held: held}
	// A copy takes the calls, so that the counts and values of the running version stay. There is
	// none if a file of the former settings is gone.
	if former, err := s.scratch(running.options, module); err == nil {
		defer former.current.Load().close()
		t.running = former
	}
	t.compareAll(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.untried, o.Name); t.Unanswered {
		s.untried[o.Name] = o.identity(m)
	}
	return t.Comparison, nil
}

// Untried reports whether the trial of the running version has compared nothing, because the registry was down.
func (a *Adapter) Untried() bool {
	identity := a.Identity()
	a.set.mu.Lock()
	defer a.set.mu.Unlock()
	return a.set.untried[a.options.Name] == identity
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

// A tried identifies a version of an adapter.
type tried struct{ name, module, settings string }

// Warn keeps the warnings of a reload's trials, in place of the former ones. An adapter's status has
// its warning while the version that was tried runs.
func (s *Set) Warn(found []guest.Comparison) {
	warnings := map[tried]string{}
	for _, c := range found {
		if c.Kind == guest.KindAdapter {
			warnings[tried{c.Name, c.New, c.Candidate.Settings}] = c.Warning()
		}
	}
	s.warnings.Store(&warnings)
}

func (a *Adapter) warning() string {
	if all := a.set.warnings.Load(); all != nil && len(*all) > 0 {
		return (*all)[tried{a.options.Name, a.current.Load().Module.Version(), a.Identity()}]
	}
	return ""
}

// A comparing is a trial of a new version that is under way.
type comparing struct {
	guest.Comparison
	running, next *Adapter
	held          guest.Held
	records       map[string]*registry.Record // that the node holds
	answers       []answered
	unanswered    int
	lossy         int           // how many answers lose something
	spent         time.Duration // on lookups
	ended         bool          // no further lookup begins
	outdated      time.Time     // no earlier poll may answer
}

// An answered is a name that was compared. Whether it is lost is known only at the end,
// when the registry has proved steady or not.
type answered struct {
	name    string
	was, is probed
}

// candidate identifies a module with the options that decide what it answers.
func (o *Options) candidate(m *guest.Module) guest.Candidate {
	return guest.Candidate{Source: o.source(), Module: m, Settings: o.identity(m)}
}

// compareAll tries the names that the node holds, the list, the first sync of the watch, and names
// that nobody has asked for yet. The held names are measured alone too, so that the others hide no loss.
func (t *comparing) compareAll(ctx context.Context) {
	defer t.collectNotices()
	t.records = map[string]*registry.Record{}
	for _, rec := range t.held.Sample(guest.TrialNames, func(k registry.Key) bool { return k.Registry == t.Name }) {
		t.records[rec.Key.Name] = rec
	}
	t.outdate()
	t.compareNames(ctx, slices.Sorted(maps.Keys(t.records)), "names")
	t.Unanswered = len(t.records) > 0 && t.Compared == 0
	if !t.running.onTrial { // a second watch would disturb it
		return
	}
	others := slices.DeleteFunc(t.compareCalls(ctx), func(name string) bool { return t.records[name] != nil })
	if !t.onlyPolls() { // or the watch has shown all that lookups would
		t.compareNames(ctx, spread(others, guest.TrialNames-len(t.records)), "held and listed names")
	}
}

func (t *comparing) onlyPolls() bool { return t.running.OnlyPolls() && t.next.OnlyPolls() }

// collectNotices keeps the notices that only the new version has caused. They often explain its losses.
func (t *comparing) collectNotices() {
	const most = 5
	former := t.running.stats.Notices()
	for _, n := range t.next.stats.Notices() {
		if len(t.Notices) < most && !slices.ContainsFunc(former, func(f registry.PluginLine) bool { return f.Text == n.Text }) {
			t.Notices = append(t.Notices, n.Text)
		}
	}
}

// spread returns up to n names, taken evenly from a list.
func spread(names []string, n int) (some []string) {
	n = min(n, len(names))
	for i := range n {
		some = append(some, names[i*len(names)/n])
	}
	return some
}

// compareNames looks up some names, and measures the losses of all lookups so far. The time of the
// trial only keeps further names from beginning, or a version that hangs would have lost none.
func (t *comparing) compareNames(ctx context.Context, names []string, unit string) {
	before := len(t.answers)
	for _, name := range names {
		if t.ended || t.spent > min(t.next.limit(guest.TrialTime), pollTime) {
			break
		}
		began := time.Now()
		t.ended = !t.compare(ctx, name)
		t.spent += time.Since(began)
	}
	if len(t.answers) == before {
		return
	}
	tally := &loss.Tally{Unit: unit}
	for _, a := range t.answers {
		excused := a.is.change == guest.ChangeUnreached && t.Unsteady
		if !excused && a.is.change != guest.ChangeFails { // a failure is a refusal by itself
			count(tally, a.name, a.was, a.is)
		}
	}
	t.Measure(tally)
}

// outdate keeps further answers from sharing what has been downloaded so far.
func (t *comparing) outdate() {
	t.running.current.Load().outdate()
	t.next.current.Load().outdate()
	t.outdated = time.Now()
}

// A probed is the answer of one version for one name. The zero value says that it is not found.
type probed struct {
	rec     *registry.Record // nil: it has none
	text    string
	change  guest.Change // ChangeFails or ChangeUnreached if the call has failed
	overran bool         // the guest was still working when its time was over
}

const notFound = "not found"

// found describes a record, which may be nil, by its instances.
func found(rec *registry.Record) probed {
	if rec == nil {
		return probed{text: notFound}
	}
	ids := make([]string, len(rec.Instances))
	for i := range rec.Instances {
		ids[i] = rec.Instances[i].ID
	}
	slices.Sort(ids)
	return probed{rec: rec, text: "instances [" + strings.Join(ids, " ") + "]"}
}

func (p probed) losesTo(next probed) loss.Change { return loss.Compare(p.rec, next.rec) }

func count(tally *loss.Tally, name string, was, is probed) loss.Change {
	if is.rec == nil {
		return tally.AddFailure(name, was.rec, cmp.Or(is.text, notFound))
	}
	return tally.Add(name, was.rec, is.rec)
}

// compare tries one name, and reports whether the trial goes on. To spare the registry,
// it asks the running version only if the new one does not confirm the held record.
func (t *comparing) compare(ctx context.Context, name string) (goOn bool) {
	is, ok := t.ask(ctx, t.next, name)
	if !ok {
		return false
	}
	held := found(t.records[name])
	was := held
	if inHeld, inNew := difference(held, is); inHeld != inNew || held.rec == nil {
		if was, ok = t.ask(ctx, t.running, name); !ok {
			return false
		}
	}
	if was.change == guest.ChangeUnreached {
		if t.Unsteady = true; is.change != "" || held.rec == nil {
			t.unanswered++
			return t.unanswered < mostUnanswered
		}
		was = held // the former address is down, so this is what clients get
	}
	if was.rec == nil {
		if is.rec != nil { // a gain is no loss, but the answers are not the same
			key := registry.Key{Registry: t.Name, Name: name}
			t.Differences = append(t.Differences, guest.Difference{Key: key, Change: guest.ChangeDiffers, Running: was.text, New: is.text})
		}
		return true
	}
	if was.losesTo(is).Loses() { // the registry may have changed or recovered between the two calls
		first := is
		if t.lossy < mostOutdated {
			t.outdate() // or its older download would make losses of the registry's changes
		}
		if is, ok = t.ask(ctx, t.next, name); !ok {
			return false
		}
		if first.overran && is.overran { // the registry has answered in between
			is.change = guest.ChangeFails
		}
	}
	t.Compared++
	t.answers = append(t.answers, answered{name, was, is})
	d := guest.Difference{Key: registry.Key{Registry: t.Name, Name: name}, Change: cmp.Or(is.change, guest.ChangeDiffers)}
	lost := was.losesTo(is)
	if lost.Loses() {
		t.lossy++
	}
	if lost.Gone && is.change == "" {
		d.Change = guest.ChangeVanishes
	}
	if d.Running, d.New = difference(was, is); d.Running != d.New {
		if d.Change == guest.ChangeVanishes && is.rec != nil { // its instances alone do not show why
			d.New = lost.String()
		}
		t.Differences = append(t.Differences, d)
	}
	return !is.overran || is.change != guest.ChangeFails // further names would only prolong the refusal
}

// ask looks up a name, and does not count a failure. It returns false if
// the trial has ended, or the registry is down.
func (t *comparing) ask(trial context.Context, a *Adapter, name string) (p probed, ok bool) {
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
	rec, err := a.lookUp(ctx, name, nil)
	switch {
	case err == nil:
		a.settle(rec, releasesOf(t.records[name]))
		return found(rec), true
	case errors.Is(err, registry.ErrNotFound):
		return found(nil), true
	}
	f := guest.Fail("broken", err)
	errors.As(err, &f)
	p = probed{text: f.Kind + ": " + f.Reason(), change: guest.ChangeUnreached, overran: f.Kind == "deadline"}
	if said, _ := errors.AsType[*codeError](err); isAnswer(f.Kind, said) {
		p.change = guest.ChangeFails
	}
	return p, trial.Err() == nil
}
