package filter

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Compare tries each filter that would replace a running one on records that the
// node holds. It changes nothing.
func (c *Changes) Compare(ctx context.Context, held guest.Held) (list []guest.Comparison) {
	for _, change := range c.list {
		if running := change.filter.current.Load(); running != nil && change.next != nil {
			list = append(list, change.compare(ctx, running, held))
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

func (c *change) compare(ctx context.Context, running *generation, held guest.Held) guest.Comparison {
	out := guest.Comparison{Kind: guest.KindFilter, Name: c.options.Name, Running: running.Module.Version(), New: c.next.Module.Version()}
	old, next := &probe{gen: running}, &probe{gen: c.next}
	defer old.close()
	defer next.close()
	// To hide services is what filters are for. So that is a fault only if the
	// operator has not asked for it, and if no other request would see them.
	hidesByMistake := len(c.next.slots) == 0 && c.filter.options.sameSettings(&c.options)
	for _, rec := range held.Sample(guest.TrialNames, func(k registry.Key) bool {
		return registry.MatchAny(c.options.Registries, k.Registry) && registry.MatchAny(c.options.Services, k.Name)
	}) {
		if ctx.Err() != nil {
			break
		}
		was := old.answer(rec)
		if was.failed {
			continue
		}
		if is := next.answer(rec); is != was || !was.hidden {
			out.Compared++
			if is != was {
				out.Differences = append(out.Differences, guest.Difference{Key: rec.Key, Change: is.changeFrom(was, hidesByMistake), Running: was.text, New: is.text})
			}
		}
	}
	return out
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

// A probe asks a generation as a request without attributes would. Its instance is
// not of the pool, so requests never miss it. Its calls reach no breaker and no
// counter, and their verdicts are not kept.
type probe struct {
	gen      *generation
	instance *instance // nil: there is none, or the last call broke it
}

func (p *probe) answer(rec *registry.Record) (out probed) {
	err := p.call(func(i *instance) (err error) {
		out, err = i.probe(rec)
		return err
	})
	if err == nil && !out.hidden && p.gen.rewrites != nil {
		err = p.call(func(i *instance) error { return i.probeRewrite(rec) })
	}
	if err == nil {
		return out
	}
	f := guest.Fail("trap", err)
	errors.As(err, &f)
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
		if f, ok := errors.AsType[*guest.Failure](p.once(ask, true)); ok && f.Kind == "trap" {
			return f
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

func (i *instance) probe(rec *registry.Record) (out probed, err error) {
	e, sel := newFrame(rec, &i.gen.Module.Manifest.Needs, i.gen.rooms), registry.Selection{All: true}
	if refused := i.gen.refuses(e); refused != nil {
		return out, guest.Fail("frame", refused)
	}
	verdict, n, err := i.ask(e, rec, &sel, nothing{})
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

// probeRewrite returns the failure of the guest to rewrite a record's document, if any.
func (i *instance) probeRewrite(rec *registry.Record) error {
	e := i.gen.bareFrame(rec)
	if rec.Document == nil || isSigned(rec.Document) || i.gen.refusesDocument(e, rec.Document) != nil {
		return nil
	}
	verdict, err := i.askToRewrite(e, nothing{}, rec.Document)
	if err != nil {
		return err
	}
	if _, err := i.edited(verdict, rec.Document); err != nil {
		return verdictFailure(err)
	}
	return nil
}

func (p *probe) close() {
	if p.instance != nil {
		p.instance.Close()
		p.instance = nil
	}
}
