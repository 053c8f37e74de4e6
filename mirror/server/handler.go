package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

// A handler answers a request in front of the cache:
//
//   - handler_call.go is its view of the request, and notes what it reads.
//   - handler_fetch.go answers its fetches, each as a request on a connection without a socket.
//   - handler_edits.go tells the headers that it has set from those of the client, and has those of a Worker.
//   - handler_hosts.go finds the mirror for a URL of an origin.
//   - handler_directive.go, handler_caches.go and handler_binding.go have the fetches that say more than HTTP does.
//   - handler_result.go makes a response of its result, and handler_send.go sends that.
//   - handler_verdict.go lets the request go on if the handler has only admitted it.
//   - handler_stale.go lets no request in by an input that may be revoked.
//   - handler_handshake.go says what becomes of the handshake of a WebSocket.
//   - handler_background.go bounds what it does after its response.
//   - handler_count.go gives the request its one outcome.
//   - handler_kept.go finds the result of an earlier call that has read the same, and handler_lifetime.go says whether it still holds.

// switchPause is how long a request waits for a new version of its handler to be listed.
const switchPause = time.Millisecond

// A chain is the way of one request through the handlers that cover it. It chooses them, keeps and recalls their
// results, and knows what they have said of the request. Only the connection runs them and answers.
type chain struct {
	*transaction
	links *relinking
	room  *room // nil until a request has had a handler

	handler      *web.Named        // nil: none answers the request
	admissions   []admission       // by the guards before it
	guardFetches []traffic.Request // what those have fetched
	inputs       []*input          // of the handler's result
	standing     standing          // likewise
	handled      string            // what Cache-Status says of the handler
}

func (ch *chain) reset() {
	clear(ch.admissions)
	clear(ch.guardFetches)
	clear(ch.set)
	ch.handler, ch.admissions, ch.guardFetches, ch.inputs = nil, ch.admissions[:0], ch.guardFetches[:0], nil
}

// choose sets ch.handler to the first one that covers a judged path, and is not yet running for the request.
func (ch *chain) choose(path string) error {
	if ch.setup.refusal != "" {
		return refuse(http.StatusServiceUnavailable, "%s; `edgecache status` says more", ch.setup.refusal)
	}
	all := ch.setup.handlers()
	for _, name := range ch.setup.needs {
		if web.Find(all, name) == nil {
			return refuse(http.StatusServiceUnavailable, "mirror %q answers only through the handler %q, which this node does not run; `edgecache status` says why", ch.setup.Name, name)
		}
	}
	for i := range all {
		h := &all[i]
		meant := !ch.setup.backend || slices.Contains(h.Registries, ch.setup.Name) // a glob means the mirrors that clients reach
		if meant && h.Covers(ch.setup.Name, path) && !ch.hasMet(running{ch.setup.Name, h.Name}) {
			ch.handler = h
			break
		}
	}
	return nil
}

// meetHandlers gives the request to one handler after the other while they admit it. If the last one
// does so too, the chain has no handler afterwards, and the request is still to be answered.
func (c *conn) meetHandlers() error {
	for c.chain.handler != nil {
		route := c.route
		if err := c.answerByHandler(); err != nil || c.chain.handler != nil {
			return err
		}
		c.route = route // [chain.newAsker] has prepared it and the links for a result
		c.relinking.reset()
		if err := c.chain.goOn(); err != nil {
			return err
		}
	}
	err := c.rewrite()
	c.chain.addDirective()
	return err
}

// answerByHandler uses a kept result, or else runs the handler.
func (c *conn) answerByHandler() error {
	a, err := c.chain.newAsker(c.server, c.guest, asString(c.shownToken), c)
	if err != nil {
		return err
	}
	defer c.chain.room.empty()
	known := c.chain.recall(a)
	if r := known.result; r != nil && r.verdict == nil && c.mayLackRange(r.head.Status, r.passed(known.inputs)) {
		known.release()
		known = recalled{}
	}
	if known.result != nil && known.fresh {
		known.count(a)
		known.release()
		if err = c.sendKept(known.result, known.inputs); err != errBodyLost {
			err, c.chain.inputs = c.finishResult(err), nil // they lie in the room
			return err
		}
		known, c.chain.inputs = recalled{}, nil
	}
	known.release()
	err = c.runHandler(a.detached(), known)
	if err == errNeedsRange {
		a.passesRange = true
		err = c.runHandler(a.detached(), recalled{})
	}
	return c.finishResult(err)
}

// finishResult does what [conn.answerWith] has left.
func (c *conn) finishResult(err error) error {
	if _, ok := errors.AsType[noMemoryError](err); ok {
		return noMemory()
	}
	if err == errBodyLost {
		return refuse(http.StatusBadGateway, "the body that the handler %q has passed on is gone; retry", c.chain.handler.Name)
	}
	return sendSpilled(err)
}

func (c *conn) runHandler(a *asker, known recalled) error {
	k := newCall(c.server.base, a)
	defer k.close()
	release, err := c.guest.Hold(func() { k.abandon(nil) })
	if err != nil {
		return err
	}
	defer release()
	if c.inner != nil {
		fetch := c.inner.ctx
		defer context.AfterFunc(fetch, func() { k.abandon(context.Cause(fetch)) })()
	}
	c.noteUncached() // the cache may never see this path
	if known.result != nil && k.confirm(known) {
		return c.sendKept(known.result, k.ready)
	}
	if err := c.beginUpload(); err != nil {
		return err
	}
	if c.upload != nil {
		k.uploadHandle = &uploadHandle{upload: c.upload}
		k.body = web.StreamOf(k.uploadHandle, c.request.length, false)
	}
	result, err := c.chain.handler.Handle(k.ctx, k)
	for errors.Is(err, web.ErrOver) && c.chain.chooseAgain(k.ctx) {
		a.handler = c.chain.handler
		result, err = c.chain.handler.Handle(k.ctx, k)
	}
	if err != nil {
		return c.chain.failed(k, err)
	}
	if result.Done != nil {
		k.goesOn.Store(result)
	}
	if result.Verdict != nil {
		return c.chain.takeVerdict(k, result)
	}
	if c.chain.takeHandshake(k, result) {
		return nil
	}
	r, streamed, err := c.chain.takeResult(k, result)
	switch {
	case err != nil:
		return err
	case !a.passesRange && c.mayLackRange(result.Status, r.passed(c.chain.inputs)) && mayRunAgain(result, c.chain.inputs):
		return errNeedsRange
	case a.passesRange && takesPartForWhole(result.Status, c.chain.inputs):
		return refuse(http.StatusBadGateway, "the origin sends this body only in ranges, and the handler %q does not pass a range on", c.chain.handler.Name)
	case streamed != nil:
		return c.sendStreamed(k, streamed, r.passed(c.chain.inputs))
	}
	return c.sendStored(r, c.chain.inputs)
}

// chooseAgain reports whether the request has a handler after the last one has ended.
func (ch *chain) chooseAgain(ctx context.Context) bool {
	last := ch.handler
	if ch.handler = nil; ch.choose(ch.judged(ch.request.target)) != nil || ch.handler == nil {
		ch.handler = last
		return false
	}
	return ch.handler.Version != last.Version || retry.Sleep(ctx, switchPause) == nil
}

// failed does not quote err, which may have what only the operator may know.
func (ch *chain) failed(k *call, err error) *refusal {
	ch.inputs = inputsOf(k.end())
	ch.blameHandler()
	name, idle := ch.handler.Name, errors.Is(context.Cause(k.ctx), errIdle)
	if ch.upload != nil && !idle { // otherwise the end of the call has cut the body
		if why := ch.upload.failure.Load(); why != nil {
			return why
		}
	}
	switch {
	case idle:
		return refuse(http.StatusGatewayTimeout, "the handler %q has neither answered nor begun a fetch for the %s of the mirror's `timeout`; it may read a body that does not end, or the node is overloaded", name, ch.setup.Timeout)
	case k.server.base.Err() != nil:
		return refuse(http.StatusServiceUnavailable, "the mirror %s has stopped before the handler %q answered", ch.setup.Name, name)
	case k.ctx.Err() != nil:
		why := refuse(http.StatusBadGateway, "the handler %q was ended; the client has closed its side of the connection, or its token has changed", name)
		why.outcome = traffic.Aborted
		return why
	case errors.Is(err, web.ErrTooSoon):
		return refuse(http.StatusServiceUnavailable, "the handler %q has just failed on this same request; `edgecache plugin logs %s` says why", name, name)
	case errors.Is(err, web.ErrBusy):
		return refuse(http.StatusServiceUnavailable, "the handler %q is busy; retry, or raise its `pool`", name)
	case errors.Is(err, web.ErrOver):
		return refuse(http.StatusServiceUnavailable, "the handler %q has just been removed; retry", name)
	}
	return refuse(http.StatusBadGateway, "the handler %q has failed; `edgecache plugin logs %s` says why", name, name)
}

// A running is a handler that answers a request to a mirror.
type running struct{ mirror, handler string }

// above returns the handlers whose fetches have led to the request, and the guards that have admitted it.
func (ch *chain) above() (all []running) {
	if ch.inner != nil {
		all = append(slices.Clip(ch.inner.asker.above), ch.inner.asker.running())
	}
	for _, a := range ch.admissions {
		all = append(all, a.guard)
	}
	return all
}

// hasMet reports whether a handler is among those of [chain.above], and allocates nothing.
func (ch *chain) hasMet(h running) bool {
	if ch.inner != nil && (ch.inner.asker.running() == h || slices.Contains(ch.inner.asker.above, h)) {
		return true
	}
	return slices.ContainsFunc(ch.admissions, func(a admission) bool { return a.guard == h })
}

func (a *asker) running() running { return running{a.server.name, a.handler.Name} }

// localLocation turns a link to the URL that the handler has seen into a path, so that it gets the client's prefix.
func (a *asker) localLocation(h http.Header) {
	if a.prefix == "" {
		return
	}
	if _, path, ok := mirror.CutLink(h.Get("Location"), []mirror.Link{{URL: a.scheme + a.shownHost()}}); ok && strings.HasPrefix(path, "/") {
		h.Set("Location", path)
	}
}

// usualInputs is how many fetches a kept result may have before it allocates.
const usualInputs = 4

// A room is the memory that a connection's buffers lend to a request with a handler, so that a kept result allocates nothing.
// What is in it is valid until [conn.answerByHandler] returns.
type room struct {
	asker  asker
	inners [usualInputs]inner
	used   int // of inners
	inputs [usualInputs]*input
	passed head // of a result that has the body of an input

	// These stay when the room is emptied.
	address    []byte // the client's, for the headers of a Worker
	dateLine   []byte // of the last result without a date
	dateSecond int64
}

func (r *room) nextInner() *inner {
	if r.used == len(r.inners) {
		return new(inner)
	}
	r.used++
	return &r.inners[r.used-1]
}

// empty lets idle buffers keep neither an old handler nor a body in memory.
func (r *room) empty() {
	for i := range r.used {
		r.inners[i] = inner{guest: r.inners[i].guest}
	}
	r.asker, r.used, r.inputs, r.passed = asker{}, 0, [usualInputs]*input{}, head{}
}
