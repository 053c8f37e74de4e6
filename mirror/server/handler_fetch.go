package server

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A fetch of a handler is a request like any other: it is admitted, named and answered by a conn.
// That conn has no socket. Where another would send its answer, it hands that over.

// An inner is what a conn without a socket has in its place.
type inner struct {
	asker *asker
	input input
	guest access.Guest // that of the conn

	// The other fields are set only if the answer may take time.
	ctx    context.Context // ends when nobody wants the answer or its body any more
	cancel context.CancelFunc
	handed chan struct{} // closed when input is complete
}

// An input is the answer to a fetch.
type input struct {
	web.Response
	standing

	order    *order
	identity key   // of the record, as this client gets it; zero: there is none that others would get
	head     *head // nil unless the body is all of the record's, as it is stored
	record   *registry.Record
	private  bool
	counted  traffic.Request
	conn     *conn // of a fetch that was only looked at, until it is released

	unsynced     bool // see [isUnsyncedCopy]
	revalidating bool // see [isRevalidating]
	doubtful     bool // see handler_stale.go
	keyed        bool // of a doubtful one: a credential is a part of its entry's name

	askedStale atomic.Bool // the handler has
}

// noSocket lets an upload set its deadlines, which are those of the client's connection.
type noSocket struct{ net.Conn }

func (noSocket) SetReadDeadline(time.Time) error { return nil }

var innerConns = sync.Pool{New: func() any {
	c := &conn{buffers: newBuffers(), raw: noSocket{}, wire: noSocket{}}
	c.shown.request = &c.request
	return c
}}

// open returns a conn that has a fetch as its request. The caller must release it. in is empty, apart from a spare guest.
func (a *asker) open(o *order, in *inner) (*conn, error) {
	to := a.server
	if o.mirror != to.name {
		if to = a.setup.mirror(a.granted(o.mirror)); to == nil {
			return nil, fmt.Errorf("%w: this node has no mirror %s", web.ErrDenied, o.mirror)
		}
	}
	c := innerConns.Get().(*conn)
	in.asker, in.input.order, in.guest = a, o, a.guest.Fork(to.control, &c.shown, in.guest)
	c.server, c.setup, c.guest, c.inner, c.route = to, to.setup.Load(), in.guest, in, a.route
	if to != a.server {
		c.route.namespace = ""
		if slices.ContainsFunc(a.above, func(r running) bool { return r.mirror == to.name }) {
			c.route.refusal = refuse(http.StatusLoopDetected, "the handler %q of mirror %q fetches from mirror %q, whose handler has led to it", a.handler.Name, a.server.name, to.name)
		}
	}
	if a.passesHandshake(o) {
		c.route.refusal = a.refuseHandshake()
	}
	r := &c.request
	r.method, r.target, r.fields = o.method, o.target, a.appendFields(r.fields, o)
	if !r.has("X-Forwarded-Prefix") { // links must still lead through the client's proxy
		c.route.prefix = a.prefix
	}
	if c.setup.PreserveHost { // [request.lowerHost] writes to it
		r.replace("Host", strings.Clone(a.host))
	}
	for _, f := range r.fields {
		r.size += len(f.Name) + len(f.Value)
	}
	return c, nil
}

func (c *conn) release() {
	clear(c.request.fields[:cap(c.request.fields)])
	c.reset()
	c.in, c.server, c.guest = nil, nil, nil
	innerConns.Put(c)
}

// wantsAll reports whether a fetch asks for a whole response.
func (t *transaction) wantsAll() bool {
	named := t.request.method == http.MethodGet || t.inner.caching().content != nil
	return named && !slices.ContainsFunc(t.request.fields, func(f mirror.Field) bool { return narrows(f.Name) })
}

// peekForFetch returns the copy with which an admitted fetch would be answered, if that is still fresh or the origin confirms it.
func (c *conn) peekForFetch(onlyMemory bool) (got found, ok bool) {
	if c.chain.handler != nil || !c.wantsAll() || c.request.signsMoreThanItsURL() {
		return got, false
	}
	if _, why := c.nameRead(); why != "" || c.inner.mode() != web.ModeDefault {
		return got, false
	}
	if steered, err := c.isSteered(); steered || err != nil {
		return got, false
	}
	c.query.OnlyMemory = onlyMemory
	if got = c.peek(); c.needsPlain(&got) {
		if !c.rename(c.variant.withoutGzip()) {
			return got, false
		}
		got = c.peek()
	}
	c.fetchGzipSoon(&got)
	return got, got.err == nil && c.unfit(got.Record) == ""
}

// identify returns what decides all that a handler can see of a record.
func (c *conn) identify(rec *registry.Record) key {
	c.out = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(c.out[:0], c.setup.serial), rec.Hash())
	c.out = appendText(appendText(c.out, rec.Key.Name), c.relinking.base)
	c.out = strconv.AppendBool(strconv.AppendBool(c.out, c.guarded), c.query.Private)
	return keyOf(c.out)
}

// A pending is the part of an order that may wait. It returns when the head of the answer is there, or ctx has ended.
type pending func(ctx context.Context) (*input, error)

func failing(err error) pending {
	return func(context.Context) (*input, error) { return nil, err }
}

// carryOut does both parts of an order.
func (k *call) carryOut(ctx context.Context, o *order, body *web.Body) (*input, error) {
	hit, rest := k.place(o, body)
	if hit != nil {
		return hit, nil
	}
	return rest(ctx)
}

// place answers an order if that is a hit in memory. Otherwise it returns the rest, which the caller must call.
func (k *call) place(o *order, body *web.Body) (hit *input, rest pending) {
	switch {
	case o.bound != nil:
		return nil, func(ctx context.Context) (*input, error) { return k.readBound(ctx, o) }
	case o.cached != nil:
		return nil, func(ctx context.Context) (*input, error) { return k.useCache(ctx, o, body) }
	case o.content != nil: // so that the order can be carried out again
		body = web.BodyOf(o.content, false)
	}
	c, err := k.open(o, new(inner))
	if err != nil {
		return nil, failing(err)
	}
	if err := c.takeBody(body); err != nil {
		c.release()
		return nil, failing(fmt.Errorf("%w: %w", web.ErrInvalid, err))
	}
	in, scope := c.inner, c.scope()
	refused := c.admitFetch(scope)
	if refused == nil && !k.trial && c.answerAtOnce() {
		c.release()
		return &in.input, nil
	}
	return nil, func(ctx context.Context) (*input, error) { return k.await(ctx, c, scope, refused) }
}

// await answers a fetch for which [conn.admitFetch] has returned refused, and releases its conn.
func (k *call) await(ctx context.Context, c *conn, scope string, refused error) (*input, error) {
	if k.trial {
		defer c.release()
		return c.answerInTrial(k.ctx, refused)
	}
	in := c.inner
	in.handed = make(chan struct{})
	in.ctx, in.cancel = context.WithCancel(k.ctx)
	if !c.server.start(func() { c.answerInner(scope, refused) }) {
		in.cancel()
		c.release()
		return nil, fmt.Errorf("the mirror %s has stopped", in.input.order.mirror)
	}
	select {
	case <-in.handed:
		if in.input.Body == nil {
			return nil, errors.New("the mirror has failed; its log says why")
		}
		return &in.input, nil
	case <-ctx.Done():
		in.cancel()
		return nil, context.Cause(ctx)
	}
}

// takeBody makes a body that of the fetch.
func (c *conn) takeBody(body *web.Body) error {
	r := &c.request
	if body == nil || body.Length == 0 {
		return nil
	}
	if r.reads() {
		return errors.New("GET and HEAD have no body")
	}
	sent, stream, err := body.Take()
	if r.length = body.Length; stream == nil {
		stream, r.length = bytes.NewReader(sent), int64(len(sent))
	}
	if c.in = bufio.NewReader(stream); body.Gzip {
		r.replace("Content-Encoding", "gzip")
	}
	return err
}

// answerAtOnce answers a hit whose body is in memory, which needs no goroutine. It does not wait for the
// disk, because the guest's instance may be locked meanwhile.
func (c *conn) answerAtOnce() bool {
	got, ok := c.peekForFetch(true)
	c.query.OnlyMemory = false
	if !ok || !got.final {
		return false
	}
	simple := c.relinking.mark == "" && c.setup.headOf(got.Record).Body.ID == ""
	return simple && c.answer(&got.Answer, nil) == nil
}

func (c *conn) answerInTrial(ctx context.Context, refused error) (*input, error) {
	c.inner.ctx, c.relinking.mark = ctx, ""
	if refused != nil {
		return nil, web.ErrNotTried
	}
	got, ok := c.peekForFetch(false)
	if ok && c.handsOverWhole(c.setup.headOf(got.Record)) && c.answer(&got.Answer, nil) == nil {
		return &c.inner.input, nil
	}
	return nil, web.ErrNotTried
}

func (c *conn) answerInner(scope string, refused error) {
	in := c.inner
	defer c.release()
	defer func() {
		if in.input.Body == nil { // it has panicked
			close(in.handed)
		}
	}()
	defer c.survive()
	defer context.AfterFunc(c.server.base, in.cancel)()
	c.answerAdmitted(scope, refused)
}
