package filter

import (
	"errors"
	"slices"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A probe asks a generation as a request would. Its instance is
// not of the pool, so requests never miss it. Its calls reach no breaker and no
// counter, and their verdicts are not kept.
type probe struct {
	gen      *generation
	instance *instance // nil: there is none, or the last call broke it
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

// probe applies the guest's verdict to sel, and returns what [Filter.Filter] would. err is a failure of the call.
func (i *instance) probe(rec *registry.Record, sel *registry.Selection, attrs registry.Attrs) (verdict, err error) {
	e := newFrame(rec, &i.gen.Module.Manifest.Needs, i.gen.rooms)
	if refused := i.gen.refuses(e); refused != nil {
		return nil, guest.Fail("frame", refused)
	}
	said, n, err := i.ask(e, rec, sel, attrs)
	if err != nil {
		return nil, err
	}
	var d decision
	if err := i.decide(&d, said, n, i.picks); err != nil {
		return nil, verdictFailure(err)
	}
	d.picks = slices.Clone(d.picks) // sel outlasts the instance's next call
	return d.apply(rec, sel, i.gen.least), nil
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
