package filter

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A client chooses its headers, parameters and zone, which instances it selects, and
// which names it asks for. If a failure could count against the filter, the client could
// turn the filter off. So after a failure the guest is asked again, without the client's
// choices. Only a failure that stays counts for a breaker, and for on_failure. One about a
// stand-in counts for no breaker, because a single list brings thousands of them.

// A past is what has lately become of the questions about a record. Times are in Unix ms.
type past struct {
	answered  atomic.Int64  // when the guest last answered one, to a second
	key       atomic.Uint64 // a part of that question's key
	slowUntil atomic.Int64  // until then, non-blocking callers do not ask
}

// A witness is a record about which the guest has given a verdict.
type witness struct {
	rec   *registry.Record
	entry *entryFrame
}

// noteAnswer notes that the guest has answered a question.
func (g *generation) noteAnswer(q *question) {
	const step = 1000 // most calls must write nothing that processors share
	p := &q.entry.past
	if now := g.clock.now(); now-p.answered.Load() > step {
		p.key.Store(q.key[0])
		p.answered.Store(now)
		if q.doc == nil {
			g.witness.Store(&witness{q.rec, q.entry})
		}
	}
}

// answersOthers reports whether the guest has lately answered another question about a
// record than the one with this key.
func (g *generation) answersOthers(e *entryFrame, k key) bool {
	return g.clock.now()-e.past.answered.Load() < breakerSpan.Milliseconds() && e.past.key.Load() != k[0]
}

// blame finds the cause of a failure, counts it, and returns what becomes of the request.
// b has allowed the call.
func (g *generation) blame(q *question, f *guest.Failure, b *breaker) error {
	g.blaming.Add(1)
	defer g.blaming.Add(-1)
	switch {
	case f == errBroken:
		b.abstained(q.trial)
		return g.skip()
	case f == errLeft:
		b.abstained(q.trial)
		return f
	case isNonBlocking(q.attrs): // the caller asks again when it can wait
		if f != errWouldBlock {
			g.noteSlow(q.entry)
		}
		b.abstained(q.trial)
		return errWouldBlock
	}
	if g.doubt(q, f); isBusy(f) || isOverrun(f) {
		noteSlowSurvey(q)
	}
	if isBusy(f) {
		b.abstained(q.trial)
		return g.refuse(f, q.rec.Key)
	}
	f = g.replayable(f, q.attrs, q.rec, q.sel, q.doc)
	switch again := g.askPlainly(q); {
	case isVerdict(again):
		g.succeeded(b, q.trial)
		if q.cacheable, q.atFault = false, true; !g.failsOpen.Load() {
			return g.refuse(f, q.rec.Key)
		}
		g.report(f, q.rec.Key, "filtered as a plain request")
		return again
	case errors.Is(again, guest.ErrOver):
		b.abstained(q.trial)
		return guest.ErrOver
	case isBusy(again):
		b.abstained(q.trial)
		return g.refuse(f, q.rec.Key)
	case namedByClient(q.rec) && g.worksBeside(q.rec):
		g.succeeded(b, q.trial)
		return g.refuse(f, q.rec.Key)
	case f.Kind == "frame", q.rec.IsStandIn(), g.answersOthers(q.entry, q.key):
		b.abstained(q.trial)
	case errors.Is(again, errPlain):
		g.failed(b, q, f)
	default: // how the client's own request has failed must not count
		plain, _ := errors.AsType[*guest.Failure](again)
		g.failed(b, q, plain)
	}
	return g.fail(f, q.rec.Key)
}

// isVerdict reports whether what consult returned, which may be nil, is the guest's answer.
func isVerdict(err error) bool {
	_, failed := errors.AsType[*guest.Failure](err)
	return !failed && !errors.Is(err, guest.ErrOver)
}

func isBusy(err error) bool {
	f, ok := errors.AsType[*guest.Failure](err)
	return ok && f.Kind == "busy"
}

// namedByClient reports whether a record is one of a mirror, where any name will do.
func namedByClient(rec *registry.Record) bool { return rec.Kind == registry.KindResponse }

// chose reports whether the guest sees attributes that the client has chosen.
func (g *generation) chose(q *question) bool { return g.keyOf(plainOf(q.attrs), q.sel) != q.key }

var errPlain = guest.Fail("guest", errors.New("the request was plain already"))

// askPlainly asks a question again without the attributes that the client chose, and then
// about all instances. If the filter fails open, the answer becomes that of q.
func (g *generation) askPlainly(q *question) error {
	err, sel := error(errPlain), *q.sel
	sel.Picks = slices.Clone(sel.Picks)
	p := g.plainQuestion(q.entry, q.rec, q.attrs, &sel)
	if p.doc = q.doc; p.key != q.key {
		err = g.recall(&p)
	}
	if !isVerdict(err) && !isBusy(err) && !sel.All {
		err = g.askAboutAll(&p)
	}
	if isVerdict(err) && g.failsOpen.Load() {
		*q.sel, q.next = sel, p.next
	}
	return err
}

// askAboutAll asks about all instances, and keeps those of the selection that the guest keeps.
func (g *generation) askAboutAll(q *question) error {
	all := *q.sel
	all.All, all.Picks = true, nil
	p := g.plainQuestion(q.entry, q.rec, q.attrs, &all)
	err := g.recall(&p)
	if q.sel.Reweighted = all.Reweighted; !all.All {
		selected := make([]bool, len(q.rec.Instances))
		for _, at := range q.sel.Picks {
			selected[at] = true
		}
		q.sel.Picks = slices.DeleteFunc(all.Picks, func(at int32) bool { return !selected[at] })
	}
	return err
}

func (g *generation) plainQuestion(e *entryFrame, rec *registry.Record, attrs registry.Attrs, sel *registry.Selection) question {
	attrs = plainOf(attrs)
	return question{entry: e, key: g.keyOf(attrs, sel), attrs: attrs, rec: rec, sel: sel, plain: true}
}

// recall applies a verdict that was kept, or asks the guest whatever the breakers say.
func (g *generation) recall(q *question) error {
	if d := q.entry.memo.get(q.key); d != nil {
		return d.apply(q.rec, q.sel, g.least)
	}
	return g.consult(q)
}

// worksBeside reports whether the guest gives verdicts about another record than this one.
func (g *generation) worksBeside(rec *registry.Record) bool {
	w := g.witness.Load()
	if w == nil || w.rec.Key == rec.Key {
		if !namedByClient(rec) {
			return false
		}
		root := &registry.Record{Key: registry.Key{Registry: rec.Key.Registry, Name: "/"}, Kind: rec.Kind}
		w = &witness{root, g.bareFrame(root)}
	}
	p := g.plainQuestion(w.entry, w.rec, nothing{}, &registry.Selection{All: true})
	if g.answersOthers(w.entry, p.key) {
		return true
	}
	err := g.consult(&p)
	return isVerdict(err) || isBusy(err)
}

// plainAttrs are the attributes of a request that its client cannot choose.
type plainAttrs struct {
	registry.Attrs
}

func plainOf(attrs registry.Attrs) registry.Attrs {
	if _, is := attrs.(plainAttrs); is {
		return attrs
	}
	return plainAttrs{attrs}
}

func (plainAttrs) Header(string) (string, bool) { return "", false }
func (plainAttrs) Query(string) (string, bool)  { return "", false }

func (p plainAttrs) ClientZone() string {
	if a, ok := p.Attrs.(registry.ZoneAttrs); ok {
		return a.NetworkZone()
	}
	if _, chosen := p.Attrs.Header("edgecache-zone"); chosen {
		return ""
	}
	return p.Attrs.ClientZone()
}
