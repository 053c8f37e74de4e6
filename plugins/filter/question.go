package filter

import (
	"errors"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A question is what a request wants to know of the guest: a verdict about a selection,
// or a rewritten document.
type question struct {
	entry *entryFrame
	key   key
	attrs registry.Attrs
	rec   *registry.Record
	sel   *registry.Selection // the verdict is applied to it
	doc   []byte              // nil: the question is for a verdict

	trial bool // it is the trial call of a breaker
	plain bool // it is asked in place of a request that has failed, see blame.go

	atFault   bool   // it has failed, and the plain request has not
	next      []byte // the rewritten document
	cacheable bool   // next may be kept
}

func (g *generation) ask(q *question) error {
	if s := surveyOf(q.attrs); s != nil {
		return g.askInSurvey(q, s)
	}
	return g.askOnce(q)
}

// askOnce asks the guest, if the breaker allows it.
func (g *generation) askOnce(q *question) error {
	b := g.breakers.of(q.subject())
	var allowed bool
	if allowed, q.trial = b.allows(); !allowed && g.mayFailAgain(q) {
		return g.skip()
	}
	err := g.consult(q)
	if f, failed := err.(*guest.Failure); failed { //nolint:errorlint // consult does not wrap it
		return g.blame(q, f, b)
	}
	if err == guest.ErrOver { //nolint:errorlint // likewise
		b.abstained(q.trial)
		return err
	}
	g.succeeded(b, q.trial)
	return err
}

// subject returns the key under which the breakers know the question. A document has
// its own, or asking for one that fails would end the filtering of its record.
func (q *question) subject() registry.Key {
	if q.doc != nil {
		return registry.Key{Registry: "document in " + q.rec.Key.Registry, Name: q.rec.Key.Name}
	}
	return q.rec.Key
}

// consult gets an instance, and lets it answer a question.
func (g *generation) consult(q *question) error {
	i, err := g.take(q)
	if err != nil {
		return err
	}
	if err = g.answer(i, q); err != error(guest.ErrGaveWay) || isNonBlocking(q.attrs) { //nolint:errorlint // a call returns it as it is
		return err
	}
	noteSlowSurvey(q)
	if i, err = g.takeSlow(q); err != nil {
		return err
	}
	if err = g.answer(i, q); errors.Is(err, guest.ErrGaveWay) { // a call with a slow place gives way only to the next generation, or if its request has ended
		if hasEnded(q.attrs) {
			return errLeft
		}
		return guest.ErrOver
	}
	return err
}

// answer lets an instance answer a question, and gives the instance back.
func (g *generation) answer(i *instance, q *question) error {
	i.asker = q.attrs
	verdict, n, err := g.call(i, q)
	if err != nil && !isNonBlocking(q.attrs) {
		if fresh := g.afresh(i, err); fresh != nil {
			i = fresh
			verdict, n, err = g.call(i, q)
		}
	}
	if err != nil {
		defer g.drop(i)
		return g.lastWords(err, q)
	}
	if worked := i.Worked(); worked > 0 {
		g.noteWork(q.entry, worked)
	}
	q.cacheable = byte(verdict>>8)&verdictCacheable != 0
	if q.doc != nil {
		if q.next, err = i.edited(verdict, q.doc); err != nil {
			return g.reject(i, err)
		}
		g.noteAnswer(q)
		g.release(i)
		return nil
	}
	picks := i.picks
	if q.sel.All && cap(q.sel.Picks) >= n {
		picks = q.sel.Picks // the selection has all instances, so its Picks are free to use
	}
	var d decision
	if err := i.decide(&d, verdict, n, picks); err != nil {
		return g.reject(i, err)
	}
	if q.cacheable && q.entry.memo.takes() && g.recent.again(q.key, q.entry) {
		q.entry.keep(q.key, d)
	}
	g.noteAnswer(q)
	err = d.apply(q.rec, q.sel, g.least)
	g.release(i) // after apply, because the decision uses the instance's picks and weights
	if errors.Is(err, registry.ErrMinKeep) || errors.Is(err, registry.ErrMinKeepFinal) {
		g.overruled.Do(func() {
			g.Notice(q.rec.Key.Name, "a verdict leaves fewer instances than min_keep, so clients get all of them")
		})
	}
	return err
}

// reject gives back an instance whose verdict is none. A guest that reports an error has
// returned in good order, and a new instance would cost far more than the call.
func (g *generation) reject(i *instance, err error) error {
	f := verdictFailure(err)
	if f.Kind != "guest" {
		g.drop(i)
		return f
	}
	i.last = nil // it may have stopped halfway through the record
	g.release(i)
	return f
}

func (g *generation) call(i *instance, q *question) (verdict uint64, n int, err error) {
	if q.doc != nil {
		verdict, err = i.askToRewrite(q.entry, q.attrs, q.doc)
		return verdict, 0, err
	}
	return g.timed(i, q.entry, q.rec, q.sel, q.attrs)
}

// lastWords returns why a call failed. When Go panics, it needs more fuel to
// print its message than a manifest may allow. So a call that runs out of fuel is repeated
// with the greatest amount. If that one fails in another way, this is the real
// reason. The caller still has the instance that failed, and thus a place in the pool.
func (g *generation) lastWords(err error, q *question) error {
	f, ok := err.(*guest.Failure) //nolint:errorlint // a call returns it as it is
	hadLess := q.doc == nil && g.Module.Manifest.Limits.Fuel < guest.MostFuel
	ranOut := ok && f.Kind == "fuel"
	if !ranOut || !hadLess || isNonBlocking(q.attrs) {
		return err
	}
	i, failed := g.instantiate()
	if failed != nil {
		return err
	}
	defer i.Close()
	i.dying = true
	if _, _, again := i.ask(q.entry, q.rec, q.sel, q.attrs); isPanic(again) {
		return again
	}
	return err
}

func isOverrun(err error) bool {
	f, ok := errors.AsType[*guest.Failure](err)
	return ok && f.Kind == "deadline"
}

// isPanic reports whether a call has ended as those of guests that panic do.
func isPanic(err error) bool {
	f, ok := err.(*guest.Failure) //nolint:errorlint // a call returns it as it is
	return ok && (f.Kind == "trap" || f.Kind == "exit")
}
