package server

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/upstream"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// put stores a response, or says why not. As in Workers, that is no error for the handler.
func (k *call) put(o *order, body *web.Body, asOf registry.Position) (whyNot string, _ error) {
	e, body := k.entryKeyOf(o), cmp.Or(body, web.BodyOf(nil, false))
	switch {
	case e.whyNot != "":
		return e.whyNot, nil
	case !e.takes(o.cached.header["Cache-Control"]):
		return "the key is a request with a cookie; add public to the response's Cache-Control, or use the URL as the key", nil
	case o.cached.status == web.StatusNoEntry || o.cached.status == http.StatusNotModified:
		return "the response has the status 304 or 504", nil
	}
	document, err := body.LoadUpTo(bodies.Short, nil)
	if errors.Is(err, web.ErrTooLarge) {
		return fmt.Sprintf("the body has more than %d MiB; fetch it with a TTL instead", bodies.Short>>20), nil
	}
	if err != nil {
		return "", err
	}
	k.mu.Lock()
	inputs, h := inputsOf(k.trace), http.Header{}
	k.mu.Unlock()
	maps.Copy(h, o.cached.header)
	maps.DeleteFunc(h, func(name string, _ []string) bool { return isOfFraming(name) })
	mirror.EndToEnd(h)
	originPacks := body.Gzip || slices.ContainsFunc(inputs, func(in *input) bool { return in.Body.Gzip })
	if originPacks && h["Content-Encoding"] == nil && len(document) >= minPacked { // see [worthPacking]
		document, h["Content-Encoding"] = pack(document), []string{"gzip"}
	}
	h[variedKey] = []string{e.varied(h["Vary"])}
	rec, whyNot := upstream.RecordOfPut(&k.setup.Options, e.name, o.cached.status, h, document, o.cached.tags)
	switch {
	case rec == nil:
		return whyNot, nil
	case slices.ContainsFunc(inputs, func(in *input) bool { return !isCheck(in, o) && k.isForClientAlone(in, &e) }):
		return "the handler has fetched with the client's credential, and that response is not public; " +
			`if that fetch only checks the client, give it cache: "no-store", and put the user into the key's cf.cacheKey`, nil
	case anyUnsynced(inputs):
		return "this node is not synced, and no upstream has confirmed what the handler has read", nil
	case !k.stillHas(inputs):
		return "a response that the handler has fetched has changed or been invalidated meanwhile", nil
	}
	k.setup.cache.Put(rec, asOf)
	return "", nil
}

// isCheck reports whether an input seems to have only told who the client is, and the handler has made the key of a put from that.
func isCheck(in *input, put *order) bool {
	return put.cached.chosen && in.order.mode == web.ModeNoStore && !in.order.inherits
}

// isForClientAlone reports whether an input was fetched with a credential of the client that a key lacks, and
// its origin has not allowed to share it (RFC 9111, section 3.5).
func (k *call) isForClientAlone(in *input, e *entryKey) bool {
	if said := headers.ParseCacheControl(in.Header["Cache-Control"]); !in.private || in.order.cached != nil || said.Public || said.SMaxAge.Present {
		return false
	}
	set, secrets := slices.Concat(k.set, in.order.set), k.secretsIn(e.credentials)
	return slices.ContainsFunc(k.appendFields(nil, in.order), func(f mirror.Field) bool {
		isInKey := slices.ContainsFunc(e.credentials, func(own mirror.Field) bool { _, own = own.Mark(); return own.Name == f.Name }) ||
			slices.ContainsFunc(secrets, func(secret string) bool { return hasSecret(f.Value, secret) })
		return k.isClientCredential(f, set) && !isInKey
	})
}

// stillHas reports whether no purge or change has ended a stored response or value among the inputs.
func (k *call) stillHas(inputs []*input) bool {
	for _, was := range inputs {
		if was.identity == (key{}) || was.order.cached != nil { // a handler may replace or delete what it has matched
			continue
		}
		now, _ := k.look(was.order, new(inner))
		if now == nil {
			return false
		}
		same := now.identity == was.identity
		if (recalled{inputs: []*input{now}}).release(); !same {
			return false
		}
	}
	return true
}
