package filter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Compare tries each filter that would replace a running one on records that the
// node holds. It changes nothing.
func (c *Changes) Compare(ctx context.Context, held guest.Held) (list []guest.Comparison) {
	for _, change := range c.list {
		if running := change.filter.current.Load(); running != nil && change.next != nil {
			list = append(list, change.compare(ctx, running, held, nil))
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

func (c *change) compare(ctx context.Context, running *generation, held guest.Held, requests []*sample) guest.Comparison {
	out := guest.Comparison{Kind: guest.KindFilter, Name: c.options.Name, Running: running.Module.Version(), New: c.next.Module.Version()}
	old, next := &probe{gen: running}, &probe{gen: c.next}
	defer old.close()
	defer next.close()
	// To hide services is what filters are for. So that is a fault only if the
	// operator has not asked for it, and if no other request would see them.
	sameSettings := c.filter.options.sameSettings(&c.options)
	compare := func(rec *registry.Record, attrs registry.Attrs, request string, count *int) {
		if ctx.Err() != nil {
			return
		}
		was := old.answer(rec, attrs)
		if was.failed {
			return
		}
		is := next.answer(rec, attrs)
		if is != was || !was.hidden {
			*count++
		}
		if is != was {
			change := is.changeFrom(was, sameSettings && (request != "" || len(c.next.slots) == 0))
			out.Differences = append(out.Differences, guest.Difference{Key: rec.Key, Request: request, Change: change, Running: was.text, New: is.text})
		}
	}
	for _, rec := range held.Sample(guest.TrialNames, func(k registry.Key) bool {
		return registry.MatchAny(c.options.Registries, k.Registry) && registry.MatchAny(c.options.Services, k.Name)
	}) {
		compare(rec, nothing{}, "", &out.Compared)
	}
	records := recordsOf(requests, held)
	for _, s := range requests {
		if rec := records[s.key]; rec != nil {
			compare(rec, s, s.String(), &out.Requests)
		}
	}
	return out
}

// recordsOf returns the held records that some requests were about. For a request that a
// merge has answered, that is the record of one of its registries.
func recordsOf(requests []*sample, held guest.Held) map[registry.Key]*registry.Record {
	records := map[registry.Key]*registry.Record{}
	if len(requests) == 0 {
		return records
	}
	for _, s := range requests {
		records[s.key] = nil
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
	text           string
	failed, hidden bool
}

func (p probed) changeFrom(was probed, hidesByMistake bool) guest.Change {
	switch {
	case p.failed:
		return guest.ChangeFails
	case p.hidden && !was.hidden && hidesByMistake:
		return guest.ChangeVanishes
	}
	return guest.ChangeDiffers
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
		out, err = i.probe(rec, attrs)
		return err
	})
	if err == nil && !out.hidden && p.gen.rewrites != nil {
		err = p.call(func(i *instance) error {
			doc, err := i.probeRewrite(rec, attrs)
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
	if _, sampled := attrs.(*sample); sampled { // the guest may have put a value of the request into its message
		return probed{text: f.Kind, failed: true}
	}
	return probed{text: f.Kind + ": " + f.Reason(), failed: true}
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

func (i *instance) probe(rec *registry.Record, attrs registry.Attrs) (out probed, err error) {
	e, sel := newFrame(rec, &i.gen.Module.Manifest.Needs, i.gen.rooms), registry.Selection{All: true}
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
	_ = d.apply(rec, &sel, i.gen.least) // only a denial would be an error that matters here
	sel.Expand(rec)
	ids := make([]string, len(sel.Picks))
	for at, pick := range sel.Picks {
		ids[at] = rec.Instances[pick].ID
	}
	return probed{text: "instances [" + strings.Join(ids, " ") + "]", hidden: len(ids) == 0 && len(rec.Instances) > 0}, nil
}

// probeRewrite returns a record's document as the guest rewrites it.
func (i *instance) probeRewrite(rec *registry.Record, attrs registry.Attrs) ([]byte, error) {
	e := i.gen.bareFrame(rec)
	if rec.Document == nil || isSigned(rec.Document) || i.gen.refusesDocument(e, rec.Document) != nil {
		return rec.Document, nil
	}
	verdict, err := i.askToRewrite(e, attrs, rec.Document)
	if err != nil {
		return nil, err
	}
	doc, err := i.edited(verdict, rec.Document)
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
