package filter

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Compare tries each filter that would replace a running one on records that the
// node holds, and on sampled requests. It changes nothing that runs.
func (c *Changes) Compare(ctx context.Context, held guest.Held) (list []guest.Comparison) {
	for _, change := range c.list {
		if change.filter.running() != nil && change.next != nil {
			ctx, cancel := context.WithTimeout(ctx, guest.TrialTime)
			found := change.compare(ctx, held)
			list, change.warning = append(list, found), found.Warning()
			cancel()
		}
	}
	return list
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
	meant     bool // only the configuration has changed, so the operator has asked for the losses
	overran   bool // a call of the new version has used up its time, as further ones would
}

// compare tries the new version beside the one that runs, which is of the same kind.
func (c *change) compare(ctx context.Context, held guest.Held) guest.Comparison {
	if next, ok := c.next.(*handling); ok {
		return compareHandlers(ctx, &c.options, c.filter.handler.Load(), next)
	}
	return c.compareFilters(ctx, c.filter.current.Load(), c.next.(*generation), held)
}

// compareFilters tries held names for failures. To hide services is what filters are for, so losses
// count only for requests that clients have sent, unless the request makes no difference.
func (c *change) compareFilters(ctx context.Context, running, next *generation, held guest.Held) guest.Comparison {
	t := &comparing{old: probe{gen: running}, next: probe{gen: next}, meant: running.Module.Same(next.Module)}
	t.Comparison = guest.NewComparison(running.Module, c.options.candidate(next.Module))
	defer t.old.close()
	defer t.next.close()
	covers := func(k registry.Key) bool {
		return registry.MatchAny(c.options.Registries, k.Registry) && registry.MatchAnyPath(c.options.Services, k.Name)
	}
	requests := slices.DeleteFunc(running.samplesFor(ctx, next), func(s *sample) bool { return !covers(s.key) })
	records, names := recordsOf(requests, held), held.Sample(guest.TrialNames, covers)
	blind := len(next.slots) == 0 && (len(running.slots) == 0 || len(requests) == 0)
	for _, s := range requests { // first, so that slow calls for names leave them time
		switch rec, attributes := records[s.key], s.String(); {
		case rec == nil:
		case attributes != "":
			t.compare(ctx, rec, s, attributes, "requests")
		case blind:
			names = append(names, rec)
		default:
			t.compare(ctx, rec, nothing{}, "", "plain requests")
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
		countsAs := ""
		if blind || t.Presumed && t.ignores(ctx, rec, other) {
			countsAs = "names"
		}
		t.compare(ctx, rec, nothing{}, "", countsAs)
	}
	return t.Comparison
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
	return !is.failed && is == t.next.answer(rec, nothing{})
}

// compare asks both versions about one record. countsAs names the loss to which their
// answers count; "": none.
func (t *comparing) compare(ctx context.Context, rec *registry.Record, attrs registry.Attrs, request, countsAs string) {
	if ctx.Err() != nil || t.overran {
		return
	}
	was := t.old.answer(rec, attrs)
	if was.failed {
		return
	}
	is := t.next.answer(rec, attrs)
	t.overran = is.overran
	switch {
	case is == was && was.hidden:
		return
	case request == "":
		t.Compared++
	default:
		t.Requests++
	}
	d := guest.Difference{Key: rec.Key, Request: request, Change: guest.ChangeDiffers, Running: was.text, New: is.text}
	if is.failed {
		d.Change = guest.ChangeFails
	} else if countsAs != "" && !t.meant && !was.hidden {
		lost := is.hidden || is.emptied && !was.emptied
		if lost {
			d.Change = guest.ChangeVanishes
		}
		t.MeasureOne(countsAs, lost, d)
		t.Measure(registry.PluginLoss{What: "instances", Lost: was.instances - is.instances, Of: was.instances, Usual: true}, d)
	}
	if is != was {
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

// A probed is what a filter makes of a record.
type probed struct {
	text      string
	instances int  // how many the client gets, apart from those whose weight the filter has set to 0
	hidden    bool // the client is denied, or gets none of the instances
	emptied   bool // the verdict leaves no instance, though min_keep may give the client all
	failed    bool
	overran   bool // it has failed for lack of time
}

// A probe asks a generation as a request would. Its instance is
// not of the pool, so requests never miss it. Its calls reach no breaker and no
// counter, and their verdicts are not kept.
type probe struct {
	gen      *generation
	instance *instance // nil: there is none, or the last call broke it
}

func (p *probe) answer(rec *registry.Record, attrs registry.Attrs) (out probed) {
	err := p.call(func(i *instance) (err error) {
		if len(rec.Instances) == 0 && !slices.Contains(p.gen.may, guest.MayDeny) { // nothing that it says would reach a client
			out = probed{text: "instances []"}
			return nil
		}
		out, err = i.probe(rec, registry.Selection{All: true}, attrs)
		return err
	})
	if err == nil && !out.hidden && p.gen.rewrites != nil {
		err = p.call(func(i *instance) error {
			if rec.Document == nil || isSigned(rec.Document) || p.gen.refusesDocument(p.gen.bareFrame(rec), rec.Document) != nil {
				return nil
			}
			doc, err := i.probeRewrite(rec, rec.Document, attrs)
			if err == nil && !bytes.Equal(doc, rec.Document) {
				out.text += fmt.Sprintf(", rewritten to %d bytes with crc %08x", len(doc), crc32.ChecksumIEEE(doc))
			}
			return err
		})
	}
	if err == nil {
		return out
	}
	f := guest.Fail("trap", err)
	errors.As(err, &f)
	out = probed{text: f.Kind, failed: true, overran: f.Kind == "deadline"}
	if _, sampled := attrs.(*sample); !sampled { // the guest may have put a value of the request into its message
		out.text += ": " + f.Reason()
	}
	return out
}

// call repeats a call that fails for the reasons of [generation.afresh] and
// [generation.lastWords].
func (p *probe) call(ask func(*instance) error) error {
	used := p.instance != nil
	err := p.once(ask, false)
	if err != nil && used {
		err = p.once(ask, false)
	}
	if f, ok := errors.AsType[*guest.Failure](err); ok && f.Kind == "fuel" {
		if again := p.once(ask, true); isPanic(again) {
			return again
		}
	}
	return err
}

func (p *probe) once(ask func(*instance) error, dying bool) (err error) {
	if p.instance == nil {
		if p.instance, err = p.gen.instantiate(); err != nil {
			return err
		}
	}
	p.instance.dying = dying
	if err = ask(p.instance); err != nil || dying {
		p.close()
	}
	return err
}

func (i *instance) probe(rec *registry.Record, sel registry.Selection, attrs registry.Attrs) (out probed, err error) {
	e := newFrame(rec, &i.gen.Module.Manifest.Needs, i.gen.rooms)
	if refused := i.gen.refuses(e); refused != nil {
		return out, guest.Fail("frame", refused)
	}
	verdict, n, err := i.ask(e, rec, &sel, attrs)
	if err != nil {
		return out, err
	}
	var d decision
	if err := i.decide(&d, verdict, n, i.picks); err != nil {
		return out, verdictFailure(err)
	}
	if d.deny != nil {
		return probed{text: fmt.Sprintf("denied with %d", d.deny.Status), hidden: true}, nil
	}
	left := d.left(rec, &sel)
	emptied := left == 0 && len(rec.Instances) > 0
	if left < min(i.gen.least, n) { // min_keep overrules the verdict
		left = n
	}
	_ = d.apply(rec, &sel, i.gen.least) // only a denial would be an error that matters here
	out = probed{text: describe(rec, &sel), instances: left, hidden: emptied && left == 0, emptied: emptied}
	if emptied && !out.hidden {
		out.text = "no instance, so min_keep leaves all"
	}
	return out, nil
}

// describe lists the selected instances, with the weights and priorities that a filter has changed.
func describe(rec *registry.Record, sel *registry.Selection) string {
	sel.Expand(rec)
	texts := make([]string, len(sel.Picks))
	for at, pick := range sel.Picks {
		was, is := &rec.Instances[pick], &cmp.Or(sel.Reweighted, rec).Instances[pick]
		if texts[at] = was.ID; is.Weight != was.Weight {
			texts[at] += fmt.Sprintf("(weight %v)", weightOf(is))
		}
		if is.Priority != was.Priority {
			texts[at] += fmt.Sprintf("(priority %d)", is.Priority)
		}
	}
	return "instances [" + strings.Join(texts, " ") + "]"
}

// probeRewrite returns a document of a record as the guest rewrites it.
func (i *instance) probeRewrite(rec *registry.Record, from []byte, attrs registry.Attrs) ([]byte, error) {
	if i.gen.rewrites == nil {
		return from, nil
	}
	e := i.gen.bareFrame(rec)
	if refused := i.gen.refusesDocument(e, from); refused != nil {
		return nil, guest.Fail("frame", refused)
	}
	verdict, err := i.askToRewrite(e, attrs, from)
	if err != nil {
		return nil, err
	}
	doc, err := i.edited(verdict, from)
	if err != nil {
		return nil, verdictFailure(err)
	}
	return doc, nil
}

func (p *probe) close() {
	if p.instance != nil {
		p.instance.Close()
		p.instance = nil
	}
}
