package server

import (
	"net/http"
	"slices"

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
