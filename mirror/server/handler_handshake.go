package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

// A handler gets the handshake of a WebSocket like any request, and may refuse or admit it. It cannot fetch it: the messages
// would get past a handler that edits or hides responses, so that fetch gets 501. But a Worker that only checks a request ends
// with `return fetch(request)`, and on Cloudflare the WebSocket then opens. So for a Worker, returning that 501 is a verdict.

// askForWebSocket restores the headers of a handshake, which are hop-by-hop.
func (r *request) askForWebSocket() {
	r.drop("Connection")
	r.drop("Upgrade")
	r.fields = append(r.fields, mirror.Field{Name: "Connection", Value: "Upgrade"}, mirror.Field{Name: "Upgrade", Value: "websocket"})
}

// passesHandshake reports whether a fetch is the client's handshake itself, and not a question about it.
func (a *asker) passesHandshake(o *order) bool {
	return a.handshake && o.inherits && o.method == http.MethodGet && o.mirror == a.server.name && o.target == a.target
}

func (a *asker) refuseHandshake() *refusal {
	return refuse(http.StatusNotImplemented, "the handler %q has fetched the handshake of a WebSocket; let it admit the request instead, or leave this path out of its `paths` or `services`", a.handler.Name)
}

// takeHandshake admits a handshake that a Worker has passed on, and reports whether it has.
func (ch *chain) takeHandshake(k *call, made *web.Result) bool {
	if !k.handshake || !ch.handler.Worker || made.Status != http.StatusNotImplemented {
		return false
	}
	inputs := inputsOf(k.end())
	at := slices.IndexFunc(inputs, func(in *input) bool { return in.Body == made.Body && k.passesHandshake(in.order) })
	if at < 0 || !k.mayAdmitBy(inputs) {
		return false
	}
	v := &verdict{edits: inputs[at].order.edits}
	ch.admitBy(v, slices.Delete(inputs, at, at+1), handledBecause("handler"))
	return true
}

// A WebSocket must not outlast its verdict. But `until` often only says when to ask again, so the guard gets the handshake
// once more. A verdict that is not kept may have used up a ticket, so it holds until its end, and for good if it has none.

const (
	// longestAdmission bounds how late a WebSocket ends after an input of a kept verdict has changed.
	longestAdmission = time.Minute
	// shortestAdmission keeps a guard with very short verdicts from running all the time.
	shortestAdmission = time.Second
)

// awaitEnd returns when the guard no longer admits a handshake, or ctx has ended.
func (a admission) awaitEnd(ctx context.Context) {
	until := a.until
	for !until.IsZero() {
		wait := max(time.Until(until), shortestAdmission)
		if a.kept {
			wait = min(wait, longestAdmission)
		}
		if retry.Sleep(ctx, wait) != nil {
			return
		}
		next, err := a.asked.askAgain(ctx)
		switch {
		case errors.Is(err, web.ErrBusy), errors.Is(err, web.ErrOver): // many verdicts may end at once, as at a deploy
			until = time.Now()
		case err != nil:
			return
		default:
			until = next
		}
	}
	<-ctx.Done()
}

var errNotAdmitted = errors.New("the guard does not admit the request")

// askAgain runs the present version of a guard for a detached request, and returns the end of its verdict.
func (a *asker) askAgain(ctx context.Context) (until time.Time, err error) {
	again := *a
	again.setup = a.server.setup.Load()
	again.fetches = new(atomic.Int32)
	again.handler = web.Find(again.setup.handlers(), a.handler.Name)
	if again.handler == nil { // it may come back, or the node may have lost a guard that it needs
		if slices.Contains(again.setup.needs, a.handler.Name) {
			return time.Time{}, errNotAdmitted
		}
		return time.Now().Add(longestAdmission), nil
	}
	k := newCall(ctx, &again)
	defer k.close()
	made, err := again.handler.Handle(k.ctx, k)
	if err != nil {
		return time.Time{}, err
	}
	if made.Done != nil {
		k.goesOn.Store(made)
	}
	trace := k.end()
	if made.Verdict == nil || lacksInput(trace, made.Done != nil) || !k.mayAdmitBy(inputsOf(trace)) {
		return time.Time{}, errNotAdmitted
	}
	v := verdict{until: made.Verdict.Until.Round(0)}
	if v.endedAt(time.Now()) {
		return time.Time{}, errNotAdmitted
	}
	return v.until, nil
}
