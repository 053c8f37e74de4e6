package server

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"
	"unsafe"

	"github.com/maypok86/otter/v2"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A cacheable handler always does the same after the same reads. So its calls for one URL form a
// tree: each step says what the handler reads next, and each value of that leads to another step, and
// at last to a result. A request walks the tree with its own headers and its own fetches. It gets a
// result only if a new call would read the same values, and nothing is ever purged here.

// A key is a digest of a request's URL, and of all that was read since. Clients choose much of that,
// so the hash must be one without known collisions.
type key [sha256.Size]byte

func keyOf(text []byte) key { return sha256.Sum256(text) }

func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func (o *order) digest() key {
	text := strconv.AppendBool(appendText(appendText(appendText(make([]byte, 0, 256), o.mirror), o.method), o.target), o.inherits)
	text = binary.AppendUvarint(text, uint64(len(o.replaced)))
	for _, name := range o.replaced {
		text = appendText(text, name)
	}
	for _, fields := range [...]mirror.Fields{o.set, o.fields} {
		for _, f := range fields {
			text = appendText(appendText(text, f.Name), f.Value)
		}
	}
	if o.content != nil {
		text = appendText(appendText(text, ":content"), asString(o.content))
	}
	if o.cached != nil {
		text = appendText(appendText(appendText(text, putKey), o.cached.prefix), o.cached.host)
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
		size += int(unsafe.Sizeof(*o)) + len(o.target) + len(o.replaced)*stepSize
		for _, f := range o.set {
			size += len(f.Value)
		}
		for _, f := range o.fields {
			size += 2 * len(f.Value) // the wish has them too
		}
		size += len(o.content)
	}
	if s.result != nil {
		size += s.result.size()
	}
	return size
}

// resultsPart is the part of cache.memory that kept results may take. Unlike a record, a result can
// be made again in an outage.
const resultsPart = 8

// Results are the kept results of all handlers of a node.
type Results struct {
	steps  *otter.Cache[key, step]
	memory registry.Charger
}

// NewResults returns results that count towards a cache's memory, which has this many bytes.
func NewResults(memory registry.Charger, bytes registry.Size) *Results {
	return &Results{memory: memory, steps: otter.Must(&otter.Options[key, step]{
		MaximumWeight:    max(uint64(bytes)/resultsPart, 1),
		Weigher:          func(_ key, s step) uint32 { return uint32(s.size()) },
		OnAtomicDeletion: func(e otter.DeletionEvent[key, step]) { memory.Charge(-e.Value.size()) },
		Executor:         func(work func()) { work() },
	})}
}

// Resize follows a change of the cache's memory.
func (r *Results) Resize(bytes registry.Size) { r.steps.SetMaximum(max(uint64(bytes)/resultsPart, 1)) }

func (r *Results) set(at key, s step) {
	r.memory.Charge(s.size())
	r.steps.Set(at, s)
}

// root returns the key of a request's first step. It overwrites c.scratch, as do the next two.
func (c *conn) root(a *asker) key {
	c.scratch = binary.AppendUvarint(binary.AppendUvarint(c.scratch[:0], a.handler.Version), a.setup.serial)
	c.scratch = appendText(appendText(appendText(appendText(c.scratch, a.scheme), a.host), a.prefix), a.target)
	c.scratch = strconv.AppendBool(c.scratch, a.gzip)
	return keyOf(c.scratch)
}

func (c *conn) afterHeader(at key, a *asker, name string) key {
	c.scratch = appendText(append(append(c.scratch[:0], at[:]...), 'h'), name)
	if isOfNode(name) {
		for _, value := range a.values(name) {
			c.scratch = appendText(c.scratch, value)
		}
		return keyOf(c.scratch)
	}
	for _, f := range a.fields {
		if name == allHeaders || f.Name == name {
			c.scratch = appendText(appendText(c.scratch, f.Name), f.Value)
		}
	}
	return keyOf(c.scratch)
}

func (c *conn) afterFetch(at key, in *input) key {
	c.scratch = append(append(append(append(c.scratch[:0], at[:]...), 'f'), in.order.id[:]...), in.identity[:]...)
	return keyOf(c.scratch)
}

// keep stores the steps of a call, whose fetches all have an identity.
func (c *conn) keep(a *asker, trace []read, r *result) {
	at, results := c.root(a), c.setup.results
	for _, one := range trace {
		results.set(at, step{header: one.header, order: one.order})
		if one.order != nil {
			at = c.afterFetch(at, one.input)
		} else {
			at = c.afterHeader(at, a, one.header)
		}
	}
	results.set(at, step{result: r})
}

// recalled is where a walk has ended.
type recalled struct {
	result *result // nil: the handler must run
	inputs []*input
	fresh  bool // all inputs are; otherwise the result holds only if fetches bring the same
}

// recall walks the tree. It begins no fetch. The caller must release what it returns.
func (c *conn) recall(a *asker) (known recalled) {
	if c.setup.results == nil {
		return known
	}
	known.fresh = true
	for at := c.root(a); ; {
		switch s, ok := c.setup.results.steps.GetIfPresent(at); {
		case !ok:
			return known
		case s.result != nil:
			if outdated := s.result.expired() || known.fresh && !s.result.holdFor(known.inputs); !outdated {
				known.result = s.result
			}
			return known
		case s.order == nil:
			at = c.afterHeader(at, a, s.header)
		default:
			in, fresh := a.look(s.order)
			if in == nil {
				return known
			}
			known.inputs, known.fresh = append(known.inputs, in), known.fresh && fresh
			at = c.afterFetch(at, in)
		}
	}
}

// look returns the input that the cache has for an order, without its response, or nil.
func (a *asker) look(o *order) (_ *input, fresh bool) {
	switch {
	case o.bound != nil:
		in, err := a.lookUpBound(a.server.base, o, true)
		return in, err == nil && !in.answer.Stale
	case o.cached != nil:
		return a.lookUpCached(a.server.base, o), true
	}
	c, err := a.open(o)
	if err != nil {
		return nil, false
	}
	if c.admitFetch(c.scope()) == nil {
		if got, ok := c.peek(); ok {
			in := &c.inner.input
			in.conn, in.head, in.record, in.identity = c, c.setup.headOf(got.Record), got.Record, c.identify(got.Record)
			in.standing = standingOf(in.head, &got.Answer)
			return in, got.final
		}
	}
	c.release()
	return nil, false
}

func (r recalled) release() {
	for _, in := range r.inputs {
		if in.conn != nil {
			in.conn.release()
			in.conn = nil
		}
	}
}
