package adapter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// callTrialTime is how long a version has in its trial for its list, and for the first sync of its watch.
const callTrialTime = 5 * time.Second

// compareCalls compares the list and the watch, and returns the names that the running version gives.
func (t *comparing) compareCalls(ctx context.Context) (names []string) {
	if t.running.Can().List && !(t.running.ListsByWatch() && t.next.ListsByWatch()) {
		names = t.compareCall(ctx, "list", t.next.Can().List, (*Adapter).listed)
	}
	if t.running.Can().Watch {
		names = append(names, t.compareCall(ctx, "watch", t.next.Can().Watch, (*Adapter).firstSync)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// A census has what a call gives for each name. The records of a list are empty.
type census map[string]probed

func (c census) names() []string { return slices.Sorted(maps.Keys(c)) }

func (a *Adapter) listed(ctx context.Context) (census, error) {
	names, err := a.List(ctx)
	all, exists := census{}, probed{rec: &registry.Record{}}
	for _, name := range names {
		all[name] = exists
	}
	return all, err
}

// firstSync returns what a watch reports until it says that it has all.
func (a *Adapter) firstSync(ctx context.Context) (census, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	seen, synced := census{}, false
	err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
		switch {
		case synced:
		case e.Kind == registry.EventSynced:
			synced = true
			stop()
		case e.Kind == registry.EventUpsert:
			seen[e.Name] = probed{rec: e.Record}
		case e.Kind == registry.EventUnreadable:
			seen[e.Name] = probed{text: e.Err.Error()}
		case e.Kind == registry.EventDelete:
			delete(seen, e.Name)
		}
	})
	if !synced {
		return nil, errors.Join(err, ctx.Err())
	}
	return seen, nil
}

var errNoTurn = errors.New("the registry's rate or breaker allows no call")

// compareCall compares what a call gives, and returns the names of the running version. If that version
// fails, the registry may be to blame. The new one is then only refused if it says that there are no
// names, although lookups have found some.
func (t *comparing) compareCall(trial context.Context, call string, can bool, take func(*Adapter, context.Context) (census, error)) (names []string) {
	ask := func(a *Adapter) (census, error) {
		ctx, cancel := context.WithTimeout(trial, a.limit(callTrialTime))
		defer cancel()
		ctx, ok := t.held.AwaitTurn(ctx, t.Name)
		if !ok {
			return nil, errNoTurn
		}
		return take(a, ctx)
	}
	d := guest.Difference{Key: registry.Key{Registry: t.Name}, Request: call, Change: guest.ChangeDiffers, Running: "it has one", New: "it has none"}
	if can {
		was, unknown := ask(t.running)
		if unknown != nil && (t.Compared == 0 || t.running.DeclinesWatch()) {
			return nil
		}
		is, err := ask(t.next)
		if unknown == nil && err == nil && was.losesTo(is) {
			is = t.confirm(was, is, ask)
		}
		names = was.names()
		d.Running, d.New = namesBeside(names, is.names()), namesBeside(is.names(), names)
		switch {
		case errors.Is(err, errNoTurn), unknown != nil && (err != nil || len(is) > 0):
			return names
		case unknown != nil:
			d.Change, d.Running = guest.ChangeFails, "no answer in time, but lookups find names"
		case err != nil && t.next.DeclinesWatch():
			d.New = "it has none"
		case err != nil:
			d.Change, d.Running, d.New = guest.ChangeFails, namesBeside(names, names), strings.SplitN(err.Error(), "\n", 2)[0]
		case len(is) == 0 && len(was) > 0:
			d.Change = guest.ChangeFails
		default:
			t.measureCall(&d, was, is)
		}
	}
	if t.Calls = append(t.Calls, call); d.Change != "" {
		t.Differences = append(t.Differences, d)
	}
	return names
}

func (c census) losesTo(next census) bool {
	for name, was := range c {
		if was.losesTo(next[name]).Loses() {
			return true
		}
	}
	return false
}

// confirm tells losses from the registry's own changes. It returns a second census of the new version,
// and asks the running one again after that. For each name, was gets the answer that makes the smaller loss.
func (t *comparing) confirm(was, first census, ask func(*Adapter) (census, error)) census {
	t.outdate()
	is, err := ask(t.next)
	if err != nil {
		return first
	}
	later, err := ask(t.running)
	if err != nil {
		return first
	}
	for name := range was {
		if _, exists := later[name]; !exists {
			delete(was, name)
		} else if later[name].losesTo(is[name]).Less(was[name].losesTo(is[name])) {
			was[name] = later[name]
		}
	}
	return is
}

// measureCall counts the losses of a call that both versions have answered, and completes d.
func (t *comparing) measureCall(d *guest.Difference, was, is census) {
	tally, example := &loss.Tally{Call: d.Request}, ""
	for _, name := range was.names() {
		if lost := count(tally, name, was[name], is[name]); lost.Loses() && example == "" {
			example = fmt.Sprintf("; %s: %s", name, lost)
		}
	}
	t.Measure(tally)
	if d.Running != d.New {
		return
	}
	if example == "" {
		var inWas string
		inWas, example = t.otherDifference(was, is)
		d.Running += inWas
	}
	if d.New += example; example == "" {
		d.Change = ""
	}
}

// otherDifference describes the first name that differs without a loss, or returns "" twice. That is
// one which can be read again, or one whose record differs and which no lookup compares.
func (t *comparing) otherDifference(was, is census) (inWas, inIs string) {
	for _, name := range was.names() {
		before := was[name]
		lookedUp := before.rec != nil
		if t.onlyPolls() {
			lookedUp = t.records[name] != nil
		}
		if lookedUp || is[name].rec == nil {
			continue
		}
		if before.rec != nil {
			before = found(before.rec)
		}
		if a, b := difference(before, found(is[name].rec)); a != b {
			return "; " + name + ": " + a, "; " + name + ": " + b
		}
	}
	return "", ""
}
