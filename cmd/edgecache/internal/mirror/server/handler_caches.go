package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/upstream"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// The Cache API of a handler stores responses among the entries of its mirror. Their names begin with the path and
// the query of their keys, so purges reach them. No request has such a name, so nothing ever fetches one:
//
//	/a?b=1  →  a?b=1#:put=5c1d…
const putKey = ":put="

// variedKey has, in a record's metadata, a digest of the key's headers that Vary or the mirror's cache key has.
const variedKey = ":varied"

// A cached is the part of an order that uses the Cache API.
type cached struct {
	prefix string // of the names for all hosts and credentials; "": the key is too long for one
	host   string
	status int         // of the response to put
	header http.Header // likewise
}

// cachedOf checks an operation of the Cache API, and returns the target of its key. The host is only a part of the key, so it may be any.
func (a *asker) cachedOf(r *web.Request) (_ *cached, target string, err error) {
	host, target, err := splitURL(r.URL)
	if err != nil {
		return nil, "", err
	}
	target = mirror.WithoutSingleDots(target)
	switch status, wrong := r.Caching.Status, cmp.Or(mirror.CheckTarget(target), checkHeader(r.Caching.Header)); {
	case wrong != nil:
		return nil, "", fmt.Errorf("%w: %w", web.ErrInvalid, wrong)
	case !slices.Contains([]string{http.MethodGet, http.MethodPut, http.MethodDelete}, r.Method):
		return nil, "", fmt.Errorf("%w: method %.40q: GET, PUT or DELETE expected for a cache", web.ErrInvalid, r.Method)
	case r.Method == http.MethodPut && (status < http.StatusOK || status > 599):
		return nil, "", fmt.Errorf("%w: a status from 200 to 599 expected for a cache, not %d", web.ErrInvalid, status)
	}
	target, host = mirror.Encoded(target), strings.ToLower(cmp.Or(host, mirror.WithoutUsualPort(a.shownHost())))
	owner := keyOf(appendText(appendText(appendText(nil, a.handler.Name), r.Caching.Cache), target))
	c := &cached{host: host, status: r.Caching.Status, header: r.Caching.Header}
	for _, form := range []string{mirror.Abbreviated(target), target} {
		if prefix := form[1:] + "#" + putKey + hex.EncodeToString(owner[:16]); registry.CheckName(prefix) == nil {
			c.prefix = prefix
		}
	}
	return c, target, nil
}

// An entryKey is a key of the Cache API, as the present client has it.
type entryKey struct {
	name    string // "": nothing is stored for it
	fields  mirror.Fields
	keyed   []string // the names of those among fields that the mirror has in the key of any read, sorted
	private bool
}

// entryKeyOf keeps the key's credentials in its name, as the mirror does for a read. If clients need a token, that is in the
// name too, because a response may have been made of what other tokens cannot read.
func (a *asker) entryKeyOf(o *order) (e entryKey) {
	s := a.setup
	if e.fields = s.Rule(o.target).Cookies(a.appendFields(nil, o)); s.IgnoresCookies(e.fields) {
		e.fields = slices.DeleteFunc(e.fields, func(f mirror.Field) bool { return f.Name == "Cookie" })
	}
	for _, f := range e.fields {
		// Browsers differ in Accept, and would displace each other's variant. Where that counts, Vary says so.
		if role := s.RoleOf(f); role == mirror.RoleHashed || role == mirror.RoleVary && f.Name != "Accept" {
			e.keyed = append(e.keyed, f.Name)
		}
	}
	slices.Sort(e.keyed)
	credentials := slices.DeleteFunc(slices.Clone(e.fields), func(f mirror.Field) bool { return s.RoleOf(f) != mirror.RoleCredential })
	if o.cached.prefix == "" || len(credentials) > 0 && s.Credentials == mirror.CredentialsPass {
		return e
	}
	host := keyOf([]byte(o.cached.host))
	name := hex.AppendEncode([]byte(o.cached.prefix), host[:16])
	if token := a.guest.ClientToken(); token != "" {
		digest := keyOf([]byte(token))
		name, e.private = hex.AppendEncode(name, digest[:16]), true
	}
	if len(credentials) > 0 {
		name, e.private = s.Signer.Append(name, &s.Options, credentials), true
	}
	if registry.CheckName(string(name)) == nil {
		e.name = string(name)
	}
	return e
}

// varied returns the value for variedKey.
func (e *entryKey) varied(vary []string) string {
	names := slices.Clone(e.keyed)
	for name := range headers.Members(vary...) {
		if name = http.CanonicalHeaderKey(name); name != "Accept-Encoding" { // the node packs bodies itself
			names = append(names, name)
		}
	}
	selection := mirror.SelectionOf(names, e.fields)
	return hex.EncodeToString(selection[:])
}

// lookUpCached returns the fresh entry for a key, without its response, or nil.
func (a *asker) lookUpCached(ctx context.Context, o *order) *input {
	e := a.entryKeyOf(o)
	if e.name == "" {
		return nil
	}
	q := registry.Query{Registry: a.server.name, Name: e.name, Kind: registry.KindResponse, MaxAge: -1,
		OnlyCached: true, Tentative: true, Aside: a.trial, Private: mirror.IsPrivate(e.name), Timeout: a.setup.Timeout}
	got, err := a.setup.cache.Lookup(ctx, &q)
	if err != nil || got.Stale {
		return nil
	}
	h := a.setup.headOf(got.Record)
	vary, _ := got.Record.Metadata.Get("Vary")
	varied, _ := got.Record.Metadata.Get(variedKey)
	if h.Status == 0 || varied != e.varied(strings.Split(vary, "\n")) {
		return nil
	}
	in := &input{order: o, head: h, record: got.Record, private: e.private, standing: standingOf(h, &got), counted: traffic.Request{Outcome: traffic.Local}}
	in.identity = keyOf(binary.BigEndian.AppendUint64([]byte(e.name), got.Record.Hash()))
	return in
}

// useCache carries out an operation of the Cache API. Only a hit is an input that others would get too.
func (k *call) useCache(ctx context.Context, o *order, body *web.Body) (in *input, err error) {
	if k.trial && o.method != http.MethodGet {
		return nil, web.ErrNotTried
	}
	asOf, status := k.firstPosition(), web.StatusNoEntry
	switch o.method {
	case http.MethodGet:
		if in = k.lookUpCached(ctx, o); in != nil {
			in.Response = web.Response{Status: in.head.Status, Header: k.setup.Head(in.record).Header(), Body: web.BodyOf(in.record.Document, in.head.Gzip)}
			if in.head.Gzip {
				delete(in.Header, "Content-Encoding")
			} else {
				in.Header.Set("Content-Length", strconv.Itoa(len(in.record.Document)))
			}
			return in, nil
		}
	case http.MethodPut:
		status, err = http.StatusNoContent, k.put(o, body, asOf)
	case http.MethodDelete:
		if k.lookUpCached(ctx, o) != nil {
			status = http.StatusNoContent
		}
		err = k.deleteCached(o)
	}
	in = &input{order: o, counted: traffic.Request{Outcome: traffic.Local}}
	in.respond(status, nil)
	return in, err
}

// firstPosition returns the position at which the call has first used the Cache API, or last deleted from it.
func (k *call) firstPosition() registry.Position {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.position == nil {
		k.position = new(k.setup.cache.Position())
	}
	return *k.position
}

// put stores a response, unless it may have been made of something that was purged meanwhile. As in Workers, the handler
// does not learn whether it was stored.
func (k *call) put(o *order, body *web.Body, asOf registry.Position) error {
	e, body := k.entryKeyOf(o), cmp.Or(body, web.BodyOf(nil, false))
	if e.name == "" || o.cached.status == web.StatusNoEntry {
		return nil
	}
	document, err := body.LoadUpTo(bodies.Short, nil)
	if errors.Is(err, web.ErrTooLarge) {
		return nil
	}
	if err != nil {
		return err
	}
	k.mu.Lock()
	inputs, h := inputsOf(k.trace), http.Header{}
	k.mu.Unlock()
	maps.Copy(h, o.cached.header)
	maps.DeleteFunc(h, func(name string, _ []string) bool { return isOfFraming(name) })
	mirror.EndToEnd(h)
	originPacks := body.Gzip || slices.ContainsFunc(inputs, func(in *input) bool { return in.Body.Gzip })
	if originPacks && h["Content-Encoding"] == nil && len(document) >= leastPacked { // see [worthPacking]
		document, h["Content-Encoding"] = pack(document), []string{"gzip"}
	}
	h[variedKey] = []string{e.varied(h["Vary"])}
	rec := upstream.RecordOfPut(&k.setup.Options, e.name, o.cached.status, h, document)
	leaks := slices.ContainsFunc(inputs, func(in *input) bool { return k.isForClientAlone(in, e.fields) })
	if rec != nil && !leaks && !slices.Contains(k.setup.Unkeyed(h), "*") && k.stillHas(inputs) {
		k.setup.cache.Put(rec, asOf)
	}
	return nil
}

// isForClientAlone reports whether an input was fetched with a credential of the client that a key lacks, and
// its origin has not allowed to share it (RFC 9111, section 3.5).
func (k *call) isForClientAlone(in *input, ofKey mirror.Fields) bool {
	if said := headers.ParseCacheControl(in.Header["Cache-Control"]); !in.private || in.order.cached != nil || said.Public || said.SMaxAge.Present {
		return false
	}
	return slices.ContainsFunc(k.appendFields(nil, in.order), func(f mirror.Field) bool {
		isInKey := slices.ContainsFunc(ofKey, func(own mirror.Field) bool { return own.Name == f.Name })
		return k.setup.RoleOf(f) == mirror.RoleCredential && slices.Contains(k.fields, f) && !isInKey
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

// deleteCached purges a key on all nodes, for all hosts and credentials.
func (k *call) deleteCached(o *order) error {
	if o.cached.prefix == "" {
		return nil
	}
	err := k.guest.Fork(k.server.door, nil, nil).Invalidate(registry.ModeHard, []registry.Selector{{Key: registry.Key{Registry: k.server.name}, Prefix: o.cached.prefix}})
	k.mu.Lock()
	defer k.mu.Unlock()
	k.position = new(k.setup.cache.Position())
	return err
}
