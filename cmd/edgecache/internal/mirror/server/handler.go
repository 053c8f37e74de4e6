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
	"github.com/edgecache/edgecache/internal/plugin/web"
)

// A handler answers a request in front of the cache:
//
//   - handler_call.go is its view of the request, and notes what it reads.
//   - handler_fetch.go answers its fetches, each as a request on a connection without a socket.
//   - handler_edits.go tells the headers that it has set from those of the client, and handler_worker.go has those of a Worker.
//   - handler_hosts.go finds the mirror for a URL of an origin.
//   - handler_wish.go, handler_caches.go and handler_binding.go have the fetches that say more than HTTP does.
//   - handler_result.go makes a response of its result, and handler_send.go sends that.
//   - handler_verdict.go lets the request go on if the handler has only admitted it, and handler_unsynced.go does not if that may be revoked.
//   - handler_background.go bounds what it does after its response.
//   - handler_count.go gives the request its one outcome.
//   - handler_kept.go finds the result of an earlier call that has read the same, and handler_lifetime.go says whether it still holds.

// switchPause is how long a request waits for a new version of its handler to be listed.
const switchPause = time.Millisecond

// chooseHandler sets c.handler to the first one that covers a judged path, and is not yet running for the request.
func (c *conn) chooseHandler(path string) error {
	if c.setup.refusal != "" {
		return refuse(http.StatusServiceUnavailable, "%s; `edgecache status` says more", c.setup.refusal)
	}
	all := c.setup.handlers()
	for _, name := range c.setup.needs {
		if web.Find(all, name) == nil {
			return refuse(http.StatusServiceUnavailable, "mirror %q answers only through the handler %q, which this node does not run; `edgecache status` says why", c.server.name, name)
		}
	}
	for i := range all {
		h := &all[i]
		meant := !c.setup.backend || slices.Contains(h.Registries, c.server.name) // a glob means the mirrors that clients reach
		if meant && h.Covers(c.server.name, path) && !c.hasMet(running{c.server.name, h.Name}) {
			c.handler = h
			break
		}
	}
	return nil
}

// meetHandlers gives the request to one handler after the other while they admit it. If the last one
// does so too, c.handler is nil afterwards, and the request is still to be answered.
func (c *conn) meetHandlers() error {
	for c.handler != nil {
		route := c.route
		if err := c.answerByHandler(); err != nil || c.handler != nil {
			return err
		}
		c.route = route // [conn.newAsker] has prepared it and the links for a result
		c.relinking.reset()
		if err := c.goOn(c.admissions[len(c.admissions)-1].verdict); err != nil {
			return err
		}
	}
	return nil
}

// answerByHandler uses a kept result, or else runs the handler.
func (c *conn) answerByHandler() error {
	if c.request.opensWebSocket() { // its messages would get past the handler
		return refuse(http.StatusNotImplemented, "the handler %q cannot take a WebSocket; leave this path out of its `paths` or `services`", c.handler.Name)
	}
	a, err := c.newAsker()
	if err != nil {
		return err
	}
	defer c.room.empty()
	known := c.recall(a)
	if known.result != nil && known.fresh {
		err = c.sendKept(known.result, known.inputs, true)
		if err != errBodyLost {
			err, c.inputs = c.finishResult(err), nil // they lie in the room
			return err
		}
		known, c.inputs = recalled{}, nil
	}
	known.release()
	return c.finishResult(c.runHandler(a.detached(c), known))
}

// finishResult does what [conn.answerWith] has left.
func (c *conn) finishResult(err error) error {
	if send, ok := errors.AsType[spilledError](err); ok {
		send()
		return nil
	}
	if _, ok := errors.AsType[noMemoryError](err); ok {
		return noMemory()
	}
	if err == errBodyLost {
		return refuse(http.StatusBadGateway, "the body that the handler %q has passed on is gone; retry", c.handler.Name)
	}
	return err
}

func (c *conn) runHandler(a *asker, known recalled) error {
	allowed, release, err := c.hold()
	if err != nil {
		return err
	}
	defer release()
	c.noteUncached() // the cache may never see this path
	k := newCall(context.Background(), a)
	unbind := context.AfterFunc(allowed, func() { k.cancel(context.Cause(allowed)) })
	defer unbind()
	defer k.close()
	if known.result != nil && k.confirm(known) {
		return c.sendKept(known.result, k.ready, false)
	}
	if err := c.lendUpload(k); err != nil {
		return err
	}
	result, err := c.handler.Handle(k.ctx, k)
	for errors.Is(err, web.ErrOver) && c.chooseAgain(k.ctx) {
		a.handler = c.handler
		result, err = c.handler.Handle(k.ctx, k)
	}
	if err != nil {
		return c.handlerFailed(k, err)
	}
	if result.Done != nil { // a client that leaves now ends only its own download
		k.background = result.Done
		unbind()
		context.AfterFunc(allowed, result.Body.Close)
	}
	if result.Verdict != nil {
		return c.takeVerdict(k, result)
	}
	return c.sendResult(k, result)
}

// lendUpload gives a call the body of the request, if there is one.
func (c *conn) lendUpload(k *call) error {
	if err := c.beginUpload(); err != nil || c.upload == nil {
		return err
	}
	k.loan = &loan{upload: c.upload}
	k.body = web.StreamOf(k.loan, c.request.length, false)
	return nil
}

// chooseAgain reports whether the request has a handler after the last one has ended.
func (c *conn) chooseAgain(ctx context.Context) bool {
	last := c.handler
	if c.handler = nil; c.chooseHandler(c.judged(c.request.target)) != nil || c.handler == nil {
		c.handler = last
		return false
	}
	return c.handler.Version != last.Version || retry.Sleep(ctx, switchPause) == nil
}

// handlerFailed does not quote err, which may have what only the operator may know.
func (c *conn) handlerFailed(k *call, err error) *refusal {
	c.inputs = inputsOf(k.end())
	c.blameHandler()
	name, idle := c.handler.Name, errors.Is(context.Cause(k.ctx), errIdle)
	if c.upload != nil && !idle { // otherwise the end of the call has cut the body
		if why := c.upload.failure.Load(); why != nil {
			return why
		}
	}
	switch {
	case idle:
		return refuse(http.StatusGatewayTimeout, "the handler %q has neither answered nor begun a fetch for the %s of the mirror's `timeout`; it may read a body that does not end, or the node is overloaded", name, c.setup.Timeout)
	case c.server.base.Err() != nil:
		return refuse(http.StatusServiceUnavailable, "the mirror %s has stopped before the handler %q answered", c.server.name, name)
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
func (c *conn) above() (all []running) {
	if c.inner != nil {
		all = append(slices.Clip(c.inner.asker.above), c.inner.asker.running())
	}
	for _, a := range c.admissions {
		all = append(all, a.guard)
	}
	return all
}

// hasMet reports whether a handler is among those of [conn.above], and allocates nothing.
func (c *conn) hasMet(h running) bool {
	if c.inner != nil && (c.inner.asker.running() == h || slices.Contains(c.inner.asker.above, h)) {
		return true
	}
	return slices.ContainsFunc(c.admissions, func(a admission) bool { return a.guard == h })
}

func (a *asker) running() running { return running{a.server.name, a.handler.Name} }

// localLocation turns a link to the URL that the handler has seen into a path, so that it gets the client's prefix.
func (a *asker) localLocation(h http.Header) {
	if path, ok := strings.CutPrefix(h.Get("Location"), a.scheme+a.shownHost()); ok && a.prefix != "" && strings.HasPrefix(path, "/") {
		h.Set("Location", path)
	}
}
