package http

import (
	"bufio"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

const (
	// batchWorkers is how many services of one request are looked up at the
	// same time.
	batchWorkers = 32
	// maxAhead is how many bytes of a batch's answer are looked up before they
	// are written. The lookups that the workers have begun may exceed it.
	maxAhead = 1 << 20
)

// results are the answer to a batch, in the order of its keys. They are looked
// up until maxAhead bytes are there, then these are written, and so on. So the
// memory for a batch does not grow with the number of its keys.
type results struct {
	server *Server
	*batchBody
	attrs caller
	conn  *conn
	grant *grant
	ctx   context.Context // ends with the grant, or when the client has closed its connection
	done  func()          // releases ctx and the grant
	left  time.Duration   // the time that is left for lookups; the time in which the client reads does not count
	from  int             // the index in keys of the first result in ahead
	ahead []item
}

// An item is the result for one key.
type item struct {
	result   registry.Result
	doc      []byte // with view=document
	media    string // its media type
	narrowed bool   // filters have dropped instances that the document has
	err      error
	looked   bool // false: the worker panicked before it had a result
}

func (s *Server) newResults(c *call, b *batchBody) *results {
	r := &results{server: s, batchBody: b, attrs: c.fix(), conn: connOf(c.ctx), left: s.timeout}
	r.grant = c.hold()
	ctx, done := r.grant.whileThere(r.conn)
	r.ctx, r.done = ctx, func() {
		done()
		r.grant.release()
	}
	return r
}

// answer looks up the first results. If that was all, the answer has a
// Content-Length. Otherwise it is a stream, which looks up the rest.
func (r *results) answer(c *call) {
	r.look()
	for i := range r.ahead {
		c.outcome.NoteLookup(r.keys[i], &r.ahead[i].result.Answer, r.ahead[i].err)
	}
	if r.from+len(r.ahead) == len(r.keys) {
		r.done()
		c.piecewise(typeJSON, r.pieces())
		return
	}
	c.ctx.Response.Header.SetContentTypeBytes(typeJSON)
	c.stream(func(out *bufio.Writer) {
		defer r.done()
		_, _ = writePieces(out, r.pieces(), streamBlock) // this fails if the client has gone
	})
}

// look looks up the next keys, several at the same time.
func (r *results) look() {
	start := time.Now()
	ctx, cancel := context.WithDeadline(r.ctx, start.Add(r.left))
	defer cancel()
	r.from += len(r.ahead)
	keys := r.keys[r.from:]
	ahead := make([]item, len(keys))
	var next, size atomic.Int64
	var workers sync.WaitGroup
	for range min(batchWorkers, len(keys)) {
		workers.Go(func() {
			defer r.server.guardWorker()
			query := r.query
			if r.expr != nil {
				judged := r.server.judgement(r.expr, r.conn)
				query.Select.Expr = &judged
			}
			for size.Load() < maxAhead {
				i := int(next.Add(1)) - 1
				if i >= len(keys) {
					return
				}
				query.Name, query.Registry = keys[i].Name, keys[i].Registry
				size.Add(r.lookOne(ctx, &query, &ahead[i]))
			}
		})
	}
	workers.Wait()
	r.ahead = slices.Clone(ahead[:min(int(next.Load()), len(keys))]) // the copy lets the unused part of the array be freed
	r.left -= time.Since(start)
}

// lookOne looks up one key, and returns about how many bytes its result has.
func (r *results) lookOne(ctx context.Context, query *registry.Query, one *item) int64 {
	one.err = r.server.resolve(ctx, query, r.attrs, &one.result)
	one.looked = true
	if r.grant.revoked() {
		one.result, one.err = registry.Result{}, problem.Forbidden.Because("%v; send it again", errRevoked)
	}
	switch {
	case one.err != nil:
		return 0
	case r.view == viewRecord:
		r.server.builders.build(&one.result.Answer)
		return int64(len(one.result.Record.Fragments().All()))
	}
	if len(one.result.Filters) > 0 && !one.result.Selection.All {
		var before registry.Selection
		query.Select.Apply(one.result.Original(), &before)
		one.narrowed = len(one.result.Selection.Picks) < before.Len(one.result.Record)
	}
	var version int
	if version, one.err = versionOf(one.result.Record, query.Select.Version); one.err == nil {
		var unfiltered []string
		one.doc, one.media, unfiltered, one.err = r.server.reader.document(r.attrs, one.result.Record, version, one.result.Selection.Picks...)
		for _, name := range unfiltered {
			if !slices.Contains(one.result.Unfiltered(), name) {
				one.result.Filters = append(one.result.Filters, registry.FilterOutcome{Filter: name, Outcome: "skipped"})
			}
		}
	}
	return int64(len(one.doc))
}

// pieces returns the body. It looks up further results when they are needed.
func (r *results) pieces() pieces {
	return func(yield func(string) bool) {
		comma := `{"results":[`
		for {
			for i := range r.ahead {
				if !yield(comma) || !r.ahead[i].pieces(yield) {
					return
				}
				comma = ","
			}
			if r.from+len(r.ahead) == len(r.keys) {
				break
			}
			r.look()
		}
		if len(r.keys) == 0 {
			yield(comma)
		}
		yield("]}")
	}
}
