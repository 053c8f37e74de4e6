package filter

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Compare tries each filter that changes on records that the node holds, and on
// sampled requests. It changes nothing that runs.
func (c *Changes) Compare(ctx context.Context, held guest.Held) (list []guest.Comparison) {
	for _, change := range c.list {
		if change.filter.running() != nil && change.next != nil || change.mayCoverMore() {
			ctx, cancel := context.WithTimeout(ctx, guest.TrialTime)
			found := change.compare(ctx, held)
			list, change.warning = append(list, found), found.Warning()
			cancel()
		}
	}
	return list
}

// mayCoverMore reports whether a filter is new or gets other names, and can be tried on these. It has
// seen no request for them, so it can only if it reads nothing of a request.
func (c *change) mayCoverMore() bool {
	g, filters := c.after().(*generation)
	was, is := &c.filter.options, &c.options
	sameNames := slices.Equal(was.Registries, is.Registries) && slices.Equal(was.Services, is.Services)
	return filters && len(g.slots) == 0 && (c.filter.running() == nil || !sameNames)
}

func (o *Options) covers(k registry.Key) bool {
	return registry.MatchAny(o.Registries, k.Registry) && registry.MatchAnyPath(o.Services, k.Name)
}

// Refuse makes the status of a filter say why its new version does not take over.
func (c *Changes) Refuse(name string, why error) {
	if f := c.chain.find(name); f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.failed = why.Error()
	}
}

// candidate identifies a module with the options that decide what it answers.
func (o *Options) candidate(m *guest.Module) guest.Candidate {
	minKeep := o.MinKeep
	if o.keepUnset { // refusals are stored under a digest of this, in which 1 stands for the default
		minKeep = 1
	}
	settings, _ := json.Marshal([]any{o.Config, minKeep, o.Registries, o.Services}) // Validate has checked the only value that could fail
	return guest.Candidate{Source: o.source(), Module: m, Settings: string(settings)}
}

// A comparing is a trial of a new version that is under way.
type comparing struct {
	guest.Comparison
	old, next probe
	protects  bool // what the filter drops is secret
	overran   bool // a call of the new version has used up its time, as further ones would
}

// compare tries the new version beside the one that runs, which is of the same kind.
func (c *change) compare(ctx context.Context, held guest.Held) guest.Comparison {
	if next, ok := c.next.(*handling); ok {
		return compareHandlers(ctx, &c.options, c.filter.handler.Load(), next)
	}
	running, next := c.filter.current.Load(), c.after().(*generation)
	t := &comparing{old: probe{gen: running}, next: probe{gen: next}, protects: c.options.protects()}
	t.Comparison = guest.NewComparison(cmp.Or(running, next).Module, c.options.candidate(next.Module))
	defer t.old.close()
	defer t.next.close()
	if running != nil && running != next {
		t.compareVersions(ctx, held, c.options.covers)
	}
	if c.mayCoverMore() {
		t.compareUnfiltered(ctx, held, c.options.Registries, func(k registry.Key) bool {
			return c.options.covers(k) && (running == nil || !c.filter.options.covers(k))
		})
	}
	return t.Comparison
}

// compareVersions tries held names for failures. To hide services is what filters are for, so losses
// count only for requests that clients have sent, unless the request makes no difference.
func (t *comparing) compareVersions(ctx context.Context, held guest.Held, covers func(registry.Key) bool) {
	running, next := t.old.gen, t.next.gen
	tally := func(unit string) *loss.Tally { return &loss.Tally{Unit: unit, MayDrop: true} }
	ofRequests, ofPlain, ofNames := tally("requests"), tally("plain requests"), tally("names")
	defer t.Measure(ofRequests, ofPlain, ofNames)
	requests := slices.DeleteFunc(running.samplesFor(ctx, next), func(s *sample) bool { return !covers(s.key) })
	records, names := recordsOf(requests, held), held.Sample(guest.TrialNames, covers)
	blind := len(next.slots) == 0 && (len(running.slots) == 0 || len(requests) == 0)
	for _, s := range requests { // first, so that slow calls for names leave them time
		switch rec, attributes := records[s.key], s.String(); {
		case rec == nil:
		case attributes != "":
			t.compare(ctx, rec, s, attributes, ofRequests)
		case blind:
			names = append(names, rec)
		default:
			t.compare(ctx, rec, nothing{}, "", ofPlain)
			names = slices.DeleteFunc(names, func(r *registry.Record) bool { return r.Key == rec.Key })
		}
	}
	t.Presumed = !blind && t.Compared+t.Requests == 0
	other, tried := madeUp(slices.Concat(running.slots, next.slots)), map[registry.Key]bool{}
	for _, rec := range names {
		if tried[rec.Key] {
			continue
		}
		tried[rec.Key] = true
		if blind || t.Presumed && t.ignores(ctx, rec, other) {
			t.compare(ctx, rec, nothing{}, "", ofNames)
		} else {
			t.compare(ctx, rec, nothing{}, "", nil)
		}
	}
}

// compareUnfiltered tries the names that the filter does not cover yet. To hide some is a reason
// to add a filter, so a denial is no loss, and the other names of its registries count as kept.
func (t *comparing) compareUnfiltered(ctx context.Context, held guest.Held, registries []string, isNew func(registry.Key) bool) {
	tally := &loss.Tally{MayDrop: true}
	defer t.Measure(tally)
	for _, rec := range held.Sample(guest.TrialNames, func(k registry.Key) bool { return registry.MatchAny(registries, k.Registry) && !isNew(k) }) {
		tally.Add(rec.Key.Name, rec, rec)
	}
	for _, rec := range held.Sample(guest.TrialNames, isNew) {
		if ctx.Err() != nil || t.overran {
			return
		}
		sel := usual(rec)
		if is := t.next.answer(rec, nothing{}); is.got != nil || is.failed {
			t.judge(rec.Key, "", probed{text: describe(rec, &sel), got: selected(rec, &sel)}, is, tally)
		}
	}
}

// ignores reports whether the new version answers a request that the running one serves as it
// answers a plain one. Without requests of clients, as on the parent of leaves, that is the
// sign that they would all get this answer.
func (t *comparing) ignores(ctx context.Context, rec *registry.Record, request *sample) bool {
	if ctx.Err() != nil || t.overran {
		return false
	}
	if was := t.old.answer(rec, request); was.failed || was.hidden {
		return false
	}
	is := t.next.answer(rec, request)
	return !is.failed && is.text == t.next.answer(rec, nothing{}).text
}

// compare asks both versions about one record.
func (t *comparing) compare(ctx context.Context, rec *registry.Record, attrs registry.Attrs, request string, tally *loss.Tally) {
	if ctx.Err() != nil || t.overran {
		return
	}
	if was := t.old.answer(rec, attrs); !was.failed {
		t.judge(rec.Key, request, was, t.next.explained(rec, attrs), tally)
	}
}

// judge notes how two answers differ. If tally is nil, only a failure counts.
func (t *comparing) judge(key registry.Key, request string, was, is probed, tally *loss.Tally) {
	t.overran = is.overran
	switch {
	case is.text == was.text && was.hidden:
		return
	case request == "":
		t.Compared++
	default:
		t.Requests++
	}
	d := guest.Difference{Key: key, Request: request, Change: guest.ChangeDiffers, Running: was.text, New: is.text}
	exposes := t.protects && is.overruled && !was.overruled
	switch {
	case is.failed:
		d.Change = guest.ChangeFails
	case tally == nil, was.hidden:
	case is.got == nil, exposes:
		tally.AddFailure(key.Name, was.got, is.text)
		d.Change = guest.ChangeVanishes
	case tally.Add(key.Name, was.got, is.got).Gone:
		d.Change = guest.ChangeVanishes
	}
	if is.text != was.text {
		t.Differences = append(t.Differences, d)
	}
}

// recordsOf returns the held records that some requests were about. For a request that a
// merge has answered, that is the record of one of its registries.
func recordsOf(requests []*sample, held guest.Held) map[registry.Key]*registry.Record {
	records := map[registry.Key]*registry.Record{}
	if len(requests) == 0 {
		return records
	}
	for _, s := range requests {
		if records[s.key] = nil; s.mirror {
			records[s.key] = &registry.Record{Key: s.key, Kind: registry.KindResponse}
		}
	}
	for _, rec := range held.Sample(4*mostSamples, func(k registry.Key) bool {
		_, wanted := records[k]
		return wanted
	}) {
		for _, s := range requests {
			if s.key == rec.Key || s.key.Name == rec.Key.Name && records[s.key] == nil {
				records[s.key] = rec
			}
		}
	}
	return records
}
