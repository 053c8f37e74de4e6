package filter

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A probed is what a filter makes of a record.
type probed struct {
	text      string
	reason    string           // the whole text of a failure, which may quote the request
	got       *registry.Record // with the instances that the client gets; nil: it is denied, or the call has failed
	hidden    bool             // the client is denied, or gets none of the instances
	overruled bool             // the verdict leaves no instance, so min_keep gives the client all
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
			out = probed{text: "instances []", got: &registry.Record{}}
			return nil
		}
		out, err = i.probe(rec, usual(rec), attrs)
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
	out = probed{text: f.Outline(), reason: f.Kind + ": " + f.Reason(), failed: true, overran: f.Kind == "deadline"}
	if _, sampled := attrs.(*sample); !sampled { // the guest may have put a value of the request into its message
		out.text = out.reason
	}
	return out
}

// explained is [probe.answer], with the whole text of a failure that a made-up request causes too.
// A failure discards the instance, so the second call cannot quote the client's request.
func (p *probe) explained(rec *registry.Record, attrs registry.Attrs) probed {
	out := p.answer(rec, attrs)
	if _, sampled := attrs.(*sample); sampled && out.failed && !out.overran {
		if again := p.answer(rec, madeUp(p.gen.slots)); again.text == out.text {
			out.text = again.reason + "; repeated with made-up values in the request"
		}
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
	emptied := d.left(rec, &sel) == 0 && n > 0
	_ = d.apply(rec, &sel, i.gen.least) // only a denial would be an error that matters here
	out = probed{text: describe(rec, &sel), got: selected(rec, &sel), hidden: emptied && i.gen.least == 0}
	if out.overruled = emptied && !out.hidden; out.overruled {
		out.text = "no instance, so min_keep leaves all"
	}
	return out, nil
}

// usual returns what a lookup selects by default. If that is nothing it returns all, on which
// a filter may still fail.
func usual(rec *registry.Record) (sel registry.Selection) {
	if registry.DefaultSelect.Apply(rec, &sel); sel.Len(rec) == 0 {
		sel.All = true
	}
	return sel
}

// selected returns a record of the selected instances, with the weights that a filter has set.
func selected(rec *registry.Record, sel *registry.Selection) *registry.Record {
	sel.Expand(rec)
	out := &registry.Record{}
	for _, pick := range sel.Picks {
		out.Instances = append(out.Instances, cmp.Or(sel.Reweighted, rec).Instances[pick])
	}
	return out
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
