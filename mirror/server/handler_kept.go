package server

import (
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"slices"
	"strconv"
	"unsafe"

	"github.com/maypok86/otter/v2"

	"github.com/edgecache/edgecache/internal/base/bounded"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/registry"
)

// A cacheable handler always does the same after the same reads. So its calls for one URL form a
// tree: each step says what the handler reads next, and each value of that leads to another step, and
// at last to a result. A request walks the tree with its own headers and its own fetches. It gets a
// result only if a new call would read the same values, and nothing is ever deleted here. A handler may
// also read what the node cannot see, such as a global variable. So a purge of the whole mirror begins new trees.
//
// This file is the one home of that rule, for responses and verdicts. Whatever a handler can learn is in the
// root of the tree, or is a step, or is a case of [whyNotKept].

// A key is a digest of a request's URL, and of all that was read since. Clients choose much of that,
// so the hash must be one without known collisions.
type key [sha256.Size]byte

func keyOf(text []byte) key { return sha256.Sum256(text) }

func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func (o *order) digest() key {
	text := strconv.AppendBool(appendText(appendText(appendText(make([]byte, 0, 256), o.mirror), o.method), o.target), o.inherits)
	text = binary.AppendUvarint(append(text, byte(o.mode)), uint64(len(o.replaced)))
	for _, name := range o.replaced {
		text = appendText(text, name)
	}
	for _, f := range o.set {
		text = appendText(appendText(text, f.Name), f.Value)
	}
	for _, f := range o.fields {
		text = appendText(appendText(text, f.Name), f.Value)
	}
	if o.content != nil {
		text = appendText(appendText(text, ":content"), asString(o.content))
	}
	if o.cached != nil {
		text = appendText(appendText(appendText(text, ":put"), o.cached.prefix), o.cached.host)
	}
	return keyOf(text)
}

// A step has one of its fields.
type step struct {
	header string
	order  *order
	result *result
}

// stepSize is about what a step costs without its texts, with its place in the table.
const stepSize = 160

func (s step) size() int {
	size := stepSize + len(s.header)
	if o := s.order; o != nil {
		size += int(unsafe.Sizeof(*o)) + len(o.target) + o.edits.size()
		for _, f := range o.fields {
			size += 2 * len(f.Value) // the directive has them too
		}
		size += len(o.content)
	}
	if s.result != nil {
		size += s.result.size()
	}
	return size
}

// whyNotKept returns a word for Cache-Status, or "". unseen says that a body has passed which no step stands for:
// a response's that streams, or the request's that a guard has looked at.
func whyNotKept(k *call, made *web.Result, t *terms, trace []read, unseen bool) string {
	admits := made.Verdict != nil
	promised := made.Cacheable && !admits || admits && !made.Verdict.Until.IsZero()
	switch {
	case !promised || k.setup.results == nil:
		return "handler"
	case k.method != http.MethodGet && !admits:
		return "method"
	case made.Done != nil && !made.Body.Flows: // a kept result would skip that work
		return "background"
	case made.Volatile && (admits || t.lifetime == 0):
		return "chance"
	case made.Header["Set-Cookie"] != nil:
		return "cookie"
	case slices.ContainsFunc(trace, read.isUnique):
		return "input"
	case unseen && admits:
		return "body"
	case unseen:
		return "stream"
	}
	return ""
}

// root returns the key of a request's first step. It has all that a handler can learn without a further step. The target
// is "" for the tree of the verdicts that hold for all URLs. It overwrites ch.scratch, as do the next two.
func (ch *chain) root(a *asker, target string) key {
	ch.scratch = binary.AppendUvarint(binary.AppendUvarint(ch.scratch[:0], a.handler.Version), a.setup.serial)
	ch.scratch = binary.AppendUvarint(ch.scratch, uint64(a.purgedAt))
	ch.scratch = appendText(appendText(appendText(appendText(ch.scratch, a.scheme), a.host), a.prefix), target)
	ch.scratch = strconv.AppendBool(strconv.AppendBool(strconv.AppendBool(appendText(ch.scratch, a.method), a.gzip), a.hasBody), a.handshake)
	return keyOf(ch.scratch)
}

func (ch *chain) afterHeader(at key, a *asker, name string) key {
	ch.scratch = appendText(append(append(ch.scratch[:0], at[:]...), 'h'), name)
	if isOfNode(name) {
		for _, value := range a.values(name) {
			ch.scratch = appendText(ch.scratch, value)
		}
		return keyOf(ch.scratch)
	}
	for _, f := range a.fields {
		if name == allHeaders || f.Name == name {
			ch.scratch = appendText(appendText(ch.scratch, f.Name), f.Value)
		}
	}
	return keyOf(ch.scratch)
}

func (ch *chain) afterFetch(at key, in *input) key {
	ch.scratch = append(append(append(append(ch.scratch[:0], at[:]...), 'f'), in.order.id[:]...), in.identity[:]...)
	return keyOf(ch.scratch)
}

// keep stores the steps of a call, whose fetches all have an identity.
func (ch *chain) keep(a *asker, trace []read, r *result) {
	target := a.target
	if r.verdict != nil && r.verdict.allURLs {
		target = ""
	}
	at, table := ch.root(a, target), ch.setup.results.tableFor(r)
	for _, one := range trace {
		table.set(at, step{header: one.header, order: one.order})
		if one.order != nil {
			at = ch.afterFetch(at, one.input)
		} else {
			at = ch.afterHeader(at, a, one.header)
		}
	}
	table.set(at, step{result: r})
}

// recalled is where a walk has ended.
type recalled struct {
	result *result // nil: the handler must run
	inputs []*input
	fresh  bool // all inputs are; otherwise the result holds only if fetches bring the same
}

// recall walks the tree of the request's URL, and then that for all URLs. It begins no fetch. The caller must release what it returns.
func (ch *chain) recall(a *asker) (known recalled) {
	if ch.setup.results == nil {
		return known
	}
	// In this order, a node that becomes synced meanwhile cannot walk a tree from before a purge that it had missed.
	mayLackPurge := ch.setup.cache.MayLackInvalidations()
	a.purgedAt = ch.setup.cache.PurgedAt(a.server.name)
	if known = ch.walk(a, ch.root(a, a.target)); known.result == nil {
		known.release()
		known = ch.walk(a, ch.root(a, ""))
	}
	if mayLackPurge && known.result != nil && known.result.verdict != nil {
		known.result = nil
	}
	return known
}

func (ch *chain) walk(a *asker, at key) (known recalled) {
	for known.fresh, known.inputs = true, ch.room.inputs[:0]; ; {
		switch s, ok := ch.setup.results.get(at); {
		case !ok:
			return known
		case s.result != nil:
			if outdated := known.fresh && !s.result.holdFor(known.inputs); !outdated {
				known.result = s.result
			}
			return known
		case s.order == nil:
			at = ch.afterHeader(at, a, s.header)
		default:
			in, fresh := a.look(s.order, ch.room.nextInner())
			if in == nil {
				return known
			}
			known.inputs, known.fresh = append(known.inputs, in), known.fresh && fresh
			at = ch.afterFetch(at, in)
		}
	}
}

// look returns the input that the cache has for an order, without its response, or nil. room is as for [asker.open].
func (a *asker) look(o *order, room *inner) (_ *input, fresh bool) {
	switch {
	case o.bound != nil:
		in, err := a.lookUpBound(a.server.base, o, true)
		return in, err == nil && !in.answer.Stale
	case o.cached != nil:
		return a.lookUpCached(a.server.base, o), true
	}
	c, err := a.open(o, room)
	if err != nil {
		return nil, false
	}
	if c.admitFetch(c.scope()) == nil {
		if got, ok := c.peekForFetch(false); ok {
			in := &c.inner.input
			in.conn, in.head, in.record, in.identity = c, c.setup.headOf(got.Record), got.Record, c.identify(got.Record)
			in.standing = standingOf(in.head, &got.Answer)
			return in, got.final
		}
	}
	c.release()
	return nil, false
}

// count counts the inputs that were only looked at, once their result answers.
func (r recalled) count(a *asker) {
	for _, in := range r.inputs {
		if in.conn != nil {
			in.conn.count(in.outcome)
		} else if in.order.bound != nil {
			a.countBound(in.order, in, nil)
		}
	}
}

func (r recalled) release() {
	for _, in := range r.inputs {
		if in.conn != nil {
			in.conn.release()
			in.conn = nil
		}
	}
}

// These are the parts of cache.memory that kept results may take. Unlike a record, a result can
// be made again in an outage.
const (
	responsesPart = 8
	verdictsPart  = 16
)

// Results are the kept results of all handlers of a node. A client can invent any number of credentials. So
// whether it is admitted or refused lies in a table apart, where that displaces no response.
type Results struct {
	responses, verdicts table
}

// NewResults returns results that count towards a cache's memory, which has this many bytes.
func NewResults(memory registry.Charger, bytes registry.Size) *Results {
	r := &Results{responses: newTable(memory), verdicts: newTable(memory)}
	r.Resize(bytes)
	return r
}

// Resize follows a change of the cache's memory.
func (r *Results) Resize(bytes registry.Size) {
	r.responses.steps.SetMaximum(max(uint64(bytes)/responsesPart, 1))
	r.verdicts.steps.SetMaximum(max(uint64(bytes)/verdictsPart, 1))
}

func (r *Results) tableFor(of *result) table {
	if of.verdict != nil || of.head.Status == http.StatusUnauthorized || of.head.Status == http.StatusForbidden {
		return r.verdicts
	}
	return r.responses
}

// get passes over a result that has expired, since the other table may have the one that has followed it.
func (r *Results) get(at key) (step, bool) {
	for _, t := range [...]table{r.responses, r.verdicts} {
		if s, ok := t.steps.GetIfPresent(at); ok && (s.result == nil || !s.result.expired()) {
			return s, true
		}
	}
	return step{}, false
}

// A table has steps, and evicts those that are seldom used.
type table struct {
	steps  bounded.Table[key, step]
	memory registry.Charger
}

func newTable(memory registry.Charger) table {
	return table{memory: memory, steps: otter.Must(&otter.Options[key, step]{
		MaximumWeight:    1,
		Weigher:          func(_ key, s step) uint32 { return uint32(s.size()) },
		OnAtomicDeletion: func(e otter.DeletionEvent[key, step]) { memory.Charge(-e.Value.size()) },
		Executor:         func(work func()) { work() },
	})}
}

func (t table) set(at key, s step) {
	t.memory.Charge(s.size())
	t.steps.Set(at, s)
}
